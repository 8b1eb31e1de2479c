// Editing names, and adding folders.
