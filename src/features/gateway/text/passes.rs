//! The sentences about passes.

use std::fmt::{self, Display, Formatter};

use djdns_base::time::{Timestamp, date};

use crate::{notice::PassNotice, pass::PassRefusal};

/// What to know about a new pass, with one sentence on each line.
pub(crate) fn new_pass_advice(expires: Timestamp) -> String {
    format!(
        "Scan the code with your phone's camera, or open the link there.\n\
         Anyone who has the code can use the club's services and music, but cannot vote.\n\
         The pass lasts until {}. Its first use ends your older passes.",
        &date(expires.0)[..10]
    )
}

/// The same for a pass that is printed as a header. `link` has the same pass.
pub(crate) fn header_advice(link: &str, expires: Timestamp) -> String {
    format!(
        "Give this header to your apps. Anyone who has it can use the club's services and music, but cannot vote.\n\
         The pass lasts until {}. Its first use ends your older passes, so open the same pass on your phone:\n\
         {link}",
        &date(expires.0)[..10]
    )
}

impl Display for PassRefusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use PassRefusal::*;
        f.write_str(match self {
            Absent => "This browser has no pass.",
            Invalid => "The pass is incomplete or damaged, or was made for another domain.",
            Ahead => {
                "The pass is dated in the future. Check the clock of the machine that made it."
            }
            Expired => "The pass has expired.",
            NotAMember => "The pass belongs to a key that is not a member of this club.",
            Replaced => "The pass has ended, because a newer pass of the same member was used.",
            TooManyPasses => {
                "A site has put other passes into this browser. Delete the browser's cookies for this domain."
            }
            TooManyMembers => "This gateway cannot take passes of more members.",
            Unavailable => {
                "The gateway cannot check passes now. On its machine, `djdns status` shows why."
            }
        })
    }
}

impl Display for PassNotice<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            PassNotice::HowToGet(domain) => write!(
                f,
                "On your computer, run `djdns gateway pass {}`, or choose “Use your phone” in the console. \
                 Then scan the code with this phone's camera.",
                domain.to_host()
            ),
            PassNotice::WhereToVote => f.write_str(
                "You cannot vote here, because your key stays on your computer. To vote, run `djdns open` there.",
            ),
        }
    }
}
