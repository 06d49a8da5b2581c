// SPDX-License-Identifier: Apache-2.0
// Joinery's side of the comparisons with other libraries. See ../README.md.
#include "meters.hpp"
#include "workload.hpp"

#include <exception>
#include <iostream>

extern "C" void counted_phase(const std::function<void()>& work) {
    work();
    asm volatile(""); // so that the work is no tail call
}

int main(int argc, char** argv) {
    namespace driver = joinery::bench::driver;
    const driver::arguments given(argv + 1, argv + argc);
    if (given.empty() || !driver::workloads().contains(given[0])) {
        std::cerr << "The first argument is one of:";
        for (const auto& [name, run] : driver::workloads()) std::cerr << ' ' << name;
        std::cerr << '\n';
        return 2;
    }
    try {
        driver::figures measured;
        driver::workloads().at(given[0])(given, measured);
        measured.print();
    } catch (const std::exception& error) {
        std::cerr << given[0] << ": " << error.what() << '\n';
        return 1;
    }
}
