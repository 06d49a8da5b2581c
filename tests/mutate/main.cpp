// SPDX-License-Identifier: Apache-2.0
// The main program of tests built by scripts/mutate. JOINERY_MUTATE is the number of the change to
// switch on. JOINERY_MUTATE_SEEN names a file that gets a line for each test case: its processor
// time, its file, its title and the changes that it has come by.
#include "switch.hpp"

#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include <cstdlib>
#include <cstring>
#include <ctime>
#include <fstream>

namespace {

std::ofstream seen;

struct listener : doctest::IReporter {
    explicit listener(const doctest::ContextOptions&) {}

    void test_case_start(const doctest::TestCaseData& begun) override {
        running = &begun;
        began = std::clock();
        std::memset(joinery_mutate::marks, 0, sizeof joinery_mutate::marks);
    }
    void test_case_end(const doctest::CurrentTestCaseStats&) override {
        if (!seen.is_open()) return;
        const auto took = static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC;
        seen << took << '\t' << running->m_file.c_str() << '\t' << running->m_name << '\t';
        for (int each = 1; each < joinery_mutate::most; ++each)
            if (joinery_mutate::marks[each] != 0)
                seen << (joinery_mutate::marks[each] == joinery_mutate::reached ? "" : "-") << each
                     << ' ';
        seen << std::endl; // what follows may crash
    }

    void report_query(const doctest::QueryData&) override {}
    void test_run_start() override {}
    void test_run_end(const doctest::TestRunStats&) override {}
    void test_case_reenter(const doctest::TestCaseData&) override {}
    void test_case_exception(const doctest::TestCaseException&) override {}
    void subcase_start(const doctest::SubcaseSignature&) override {}
    void subcase_end() override {}
    void log_assert(const doctest::AssertData&) override {}
    void log_message(const doctest::MessageData&) override {}
    void test_case_skipped(const doctest::TestCaseData&) override {}

    const doctest::TestCaseData* running = nullptr;
    std::clock_t began = 0;
};
DOCTEST_REGISTER_LISTENER("changes", 1, listener);

} // namespace

int main(int count, char** arguments) {
    if (const char* named = std::getenv("JOINERY_MUTATE"))
        joinery_mutate::active = std::atoi(named);
    if (const char* named = std::getenv("JOINERY_MUTATE_SEEN")) seen.open(named);
    return doctest::Context(count, arguments).run();
}
