//! Any text as rabbitmq.conf.

#![no_main]

use rmqtop_fuzz::syntax::rabbitmq::{is_one, read};
use std::hint::black_box;

libfuzzer_sys::fuzz_target!(|text: &str| {
    black_box(is_one(text));
    for setting in read(text).settings {
        black_box((setting.head(), setting.bytes()));
    }
});
