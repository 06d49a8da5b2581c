// SPDX-License-Identifier: Apache-2.0
// Judges the history of a run. It includes no Joinery header. Each line begins with a time:
//
//     invoke ID SPACE count|note|read|final AFTER ...    AFTER: the write whose token a read has
//     done ID ...                                        of a read: done ID LEDGER
//     refused|unknown ID ...
//     member NAME                                        runs at the end
//     owners NAME SPACE OWNER...                         as that member names them
//     copy NAME SPACE DIGEST LEDGER                      what that member has at the end
//     fault KIND ...                                     only disk-loss matters
//
// A LEDGER is the total of the counts, and then the id of each write, once for each of its runs.
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using id = std::uint64_t;
using names = std::set<std::string>;

constexpr std::size_t replicas = 3;
constexpr std::size_t least_writes = 20, least_reads = 3;

enum rule { lost, twice, refused, invented, stale, misplaced, unequal, unended, idle, rules };
constexpr std::array<const char*, rules> wording{
    "no acknowledged write is lost",
    "no write is applied twice",
    "no refused write is applied",
    "nothing is there that was not written",
    "a read with a token sees its write",
    "each space is on exactly its three owners",
    "the copies and the final read of a space are equal",
    "each call ends once, and each final read is done",
    "the run did real work"};

struct ledger {
    std::uint64_t total = 0;
    std::multiset<id> runs;

    bool operator==(const ledger&) const = default;
};
struct call {
    std::string space, verb;
    id after = 0;
    std::string outcome;
    ledger seen;

    bool writes() const { return verb == "count" || verb == "note"; }
};
struct copy {
    std::string digest;
    ledger has;
};
struct space {
    std::vector<id> acknowledged;
    std::vector<id> unknown_counts;
    const call* final_read = nullptr;
    std::map<std::string, names> owners; // by the member that names them
    std::map<std::string, copy> copies;
};

class checker {
public:
    // Throws std::runtime_error for a line that it does not understand.
    void read(const std::string& line) {
        std::istringstream words(line);
        const auto word = [&] { return next<std::string>(words); };
        next<std::uint64_t>(words);
        const std::string what = word();
        if (what == "invoke") {
            const id its = next<id>(words);
            if (!calls_.emplace(its, call{word(), word(), next<id>(words), {}, {}}).second)
                throw std::runtime_error("the id is in use");
        } else if (what == "done" || what == "refused" || what == "unknown") {
            end(next<id>(words), what, words);
        } else if (what == "member") {
            members_.insert(word());
        } else if (what == "owners") {
            const std::string member = word(), name = word();
            spaces_[name].owners[member] = {std::istream_iterator<std::string>(words), {}};
        } else if (what == "copy") {
            const std::string member = word(), name = word();
            spaces_[name].copies[member] = {word(), ledger_of(words)};
        } else if (what == "fault") {
            has_lost_disk_ = word() == "disk-loss" || has_lost_disk_;
        } else {
            throw std::runtime_error("there is no '" + what + "'");
        }
    }

    // Prints a line for each rule, and returns whether all hold.
    bool judge() {
        for (const auto& [its, each] : calls_) judge_call(its, each);
        for (const auto& [name, each] : spaces_) judge_space(name, each);
        const std::string work = std::to_string(writes_) + " acknowledged writes, " +
                                 std::to_string(reads_) + " reads with a token, " +
                                 std::to_string(spaces_.size()) + " spaces";
        require(idle, writes_ >= least_writes && reads_ >= least_reads, work);
        for (std::size_t each = 0; each < rules; ++each) {
            const std::vector<std::string>& cases = broken_[each];
            if (!cases.empty())
                std::printf("  FAILED  %s: %zu cases, as %s\n", wording[each], cases.size(),
                            cases.front().c_str());
            else
                std::printf("  ok      %s%s\n", wording[each],
                            each == idle ? (": " + work).c_str() : "");
        }
        return std::ranges::all_of(broken_, [](const auto& cases) { return cases.empty(); });
    }

private:
    template <class T>
    static T next(std::istream& words) {
        T value{};
        if (!(words >> value)) throw std::runtime_error("a word or a number is missing");
        return value;
    }
    static ledger ledger_of(std::istream& words) {
        ledger made{next<std::uint64_t>(words), {std::istream_iterator<id>(words), {}}};
        if (!words.eof()) throw std::runtime_error("an id is not a number");
        return made;
    }
    static std::string call_name(id its) { return "call " + std::to_string(its); }
    static std::string copy_name(const std::string& member, const std::string& name) {
        return member + "'s copy of " + name;
    }
    void require(rule which, bool holds, const std::string& where) {
        if (!holds) broken_[which].push_back(where);
    }

    void end(id its, const std::string& outcome, std::istream& words) {
        const auto found = calls_.find(its);
        if (found == calls_.end()) throw std::runtime_error("there is no such call");
        call& ended = found->second;
        require(unended, ended.outcome.empty(), call_name(its));
        ended.outcome = outcome;
        if (ended.writes() || outcome != "done") return;
        ended.seen = ledger_of(words);
        // Here, since only the calls that were invoked so far count.
        for (const id run : ended.seen.runs)
            if (!calls_.contains(run))
                require(invented, false, call_name(run) + " in " + call_name(its));
    }

    void judge_call(id its, const call& each) {
        require(unended, !each.outcome.empty(), call_name(its));
        space& target = spaces_[each.space];
        if (each.outcome == "unknown" && each.verb == "count") target.unknown_counts.push_back(its);
        if (each.outcome != "done") return;
        if (each.writes()) {
            ++writes_;
            return target.acknowledged.push_back(its);
        }
        judge_runs(each.space, each.seen, " in " + call_name(its));
        if (each.verb == "final") target.final_read = &each;
        if (each.after == 0) return;
        ++reads_;
        require(stale, each.seen.runs.contains(each.after), call_name(its));
    }
    // What holds for any copy at any time. Returns the runs of counts.
    std::uint64_t judge_runs(const std::string& name, const ledger& seen, const std::string& in) {
        std::uint64_t counts = 0;
        for (const id run : seen.runs) {
            const auto found = calls_.find(run);
            if (found == calls_.end() || !found->second.writes() || found->second.space != name) {
                require(invented, false, call_name(run) + in);
                continue;
            }
            if (seen.runs.count(run) > 1) require(twice, false, call_name(run) + in);
            if (found->second.outcome == "refused") require(refused, false, call_name(run) + in);
            counts += found->second.verb == "count" ? 1U : 0U;
        }
        return counts;
    }
    void judge_final(const std::string& name, const space& its, const ledger& seen,
                     const std::string& in) {
        const std::uint64_t counts = judge_runs(name, seen, in);
        require(lost, seen.total >= counts, "the total" + in);
        // A counter's delta includes its earlier increments. So the total can outlive an unknown
        // count whose id was only on a lost disk.
        std::uint64_t most = counts;
        for (const id write : its.unknown_counts)
            most += has_lost_disk_ && !seen.runs.contains(write) ? 1U : 0U;
        require(twice, seen.total <= most, "the total" + in);
        for (const id write : its.acknowledged)
            if (!seen.runs.contains(write)) require(lost, false, call_name(write) + in);
    }
    void judge_space(const std::string& name, const space& its) {
        require(unended, its.final_read != nullptr, "the final read of " + name);
        const ledger last = its.final_read != nullptr ? its.final_read->seen : ledger{};
        if (its.final_read != nullptr)
            judge_final(name, its, last, " in the final read of " + name);
        names holders;
        for (const auto& [member, each] : its.copies) {
            holders.insert(member);
            const std::string where = copy_name(member, name);
            judge_final(name, its, each.has, " in " + where);
            require(unequal, each.digest == its.copies.begin()->second.digest, where);
            require(unequal, its.final_read == nullptr || each.has == last, where);
        }
        if (holders.empty() && last == ledger{}) return; // no write has run on it
        const bool all_agree = std::ranges::all_of(members_, [&](const std::string& member) {
            return its.owners.contains(member) && its.owners.at(member) == holders;
        });
        require(misplaced, holders.size() == replicas && !members_.empty() && all_agree, name);
    }

    std::map<id, call> calls_;
    std::map<std::string, space> spaces_;
    names members_;
    bool has_lost_disk_ = false;
    std::size_t writes_ = 0, reads_ = 0;
    std::array<std::vector<std::string>, rules> broken_;
};

} // namespace

int main(int argc, char** argv) {
    std::ifstream file(argc == 2 ? argv[1] : "");
    if (!file) {
        std::fputs("usage: shards_check HISTORY, a file that can be read\n", stderr);
        return 2;
    }
    checker history;
    std::size_t number = 1;
    try {
        for (std::string line; std::getline(file, line); ++number) history.read(line);
    } catch (const std::exception& error) {
        std::fprintf(stderr, "shards_check: %s:%zu: %s\n", argv[1], number, error.what());
        return 2;
    }
    return history.judge() ? 0 : 1;
}
