// SPDX-License-Identifier: Apache-2.0
//! CPU time, instructions and memory, on 64-bit Linux with glibc.
use std::hint::black_box;

const CLOCK_THREAD_CPUTIME_ID: i32 = 3;

#[repr(C)]
#[derive(Default)]
struct Timespec {
    seconds: i64,
    nanoseconds: i64,
}

#[repr(C)]
struct Mallinfo {
    arena: usize,
    ordblks: usize,
    smblks: usize,
    hblks: usize,
    hblkhd: usize,
    usmblks: usize,
    fsmblks: usize,
    uordblks: usize,
    fordblks: usize,
    keepcost: usize,
}

unsafe extern "C" {
    fn clock_gettime(clock: i32, now: *mut Timespec) -> i32;
    fn mallinfo2() -> Mallinfo;
}

fn thread_ns() -> f64 {
    let mut now = Timespec::default();
    // SAFETY: `now` has the layout of a timespec, and outlives the call.
    unsafe { clock_gettime(CLOCK_THREAD_CPUTIME_ID, &mut now) };
    now.seconds as f64 * 1e9 + now.nanoseconds as f64
}

/// The CPU time of the work in ns, and its result.
pub fn timed<T>(work: impl FnOnce() -> T) -> (f64, T) {
    let start = thread_ns();
    let result = black_box(work());
    (thread_ns() - start, result)
}

/// Callgrind counts the instructions of each call of this.
#[unsafe(no_mangle)]
#[inline(never)]
fn counted_phase(work: &mut dyn FnMut()) {
    work();
    black_box(()); // so that the work is no tail call
}

/// As `timed`, for work whose instructions are counted too.
pub fn counted(mut work: impl FnMut()) -> f64 {
    // Through a pointer the compiler cannot call a clone, which would have another name.
    let phase = black_box(counted_phase as fn(&mut dyn FnMut()));
    timed(|| phase(&mut work)).0
}

/// The bytes that malloc has given out, with its own overhead.
pub fn heap_bytes() -> f64 {
    // SAFETY: `Mallinfo` has the layout of glibc's struct mallinfo2.
    let heap = unsafe { mallinfo2() };
    (heap.uordblks + heap.hblkhd) as f64
}
