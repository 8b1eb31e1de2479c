//! Tests of the node that also need its peers or the handlers of calls.

mod light;
mod remote;
