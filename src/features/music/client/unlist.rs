//! Proposes to remove the records of an album from its page.

use crate::{
    client::{
        Client, ClientError, ProposeOptions, ProposedBatch, Result,
        propose::plan::{NameEdit, Plan},
    },
    features::music::layout,
    page::name::{Name, Owner},
};

impl Client {
    /// Proposes to delete the TRACK, ALBUM and TAGS records of an album. Other records at its names stay, and so do the
    /// files.
    ///
    /// # Errors
    /// As [`Client::find_music`] and [`Client::propose`], or if the name is a track's.
    pub fn unlist_album(&mut self, name: &str, options: &ProposeOptions) -> Result<ProposedBatch> {
        let selection = self.find_music(name)?;
        if !selection.is_album {
            return Err(ClientError::refused(format!(
                "`{name}` is a track. Only a whole album can be unlisted"
            )));
        }
        let page = selection.album.page;
        let plan = Plan::on_page(self, &page, options)?;
        let owners = selection.album.names.iter().map(|name| Owner::parse(name, &Name::root()));
        let owners: Vec<Owner> = owners.collect::<Result<_, _>>().map_err(ClientError::refused)?;

        let mut edits = Vec::new();
        for owner in owners {
            edits.push(NameEdit::new(owner, |sets| {
                *sets = layout::entry(sets, Vec::new());
                Ok(())
            }));
        }
        plan.change_all(self, &edits)
    }
}
