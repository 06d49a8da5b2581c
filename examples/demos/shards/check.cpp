// SPDX-License-Identifier: Apache-2.0
// Judges the history of a run. It includes no Joinery header. Each line begins with a time:
//
//     invoke ID SPACE VERB AFTER MEMBER ...    AFTER: the call whose token it has, or 0
//     done ID GRADE TOKEN                      of a read: done ID GRADE TOKEN LEDGER
//     refused|unknown ID REASON
//     killed NAME                              its next calls are those of another process
//     member NAME                              runs at the end
//     owners NAME SPACE OWNER...               as that member names them
//     copy NAME SPACE DIGEST LEDGER            what that member has at the end
//     fault ...                                excuses nothing
//
// The verbs read and final read. The others write: note, count, add, remove and clear. All writes
// but notes increment the total. The item of an add or a remove is its id modulo 2.
//
// A LEDGER is `TOTAL ID... ; ITEM... ; TRACE ; TRACE ...`, with the id of each write once for each
// of its runs. A TRACE is the id of a write, and then the latest writes that its command saw.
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
using ids = std::set<id>;
using names = std::set<std::string>;

constexpr std::size_t replicas = 3;
constexpr id item_count = 2;
constexpr std::size_t least_writes = 20, least_reads = 3;

enum rule {
    lost,
    twice,
    refused,
    invented,
    torn,
    unordered,
    wrong_items,
    stale,
    forgetful,
    tokenless,
    misplaced,
    unequal,
    unended,
    idle,
    rules
};
constexpr std::array<const char*, rules> wording{
    "no acknowledged write is lost",
    "no write is applied twice",
    "no refused write is applied",
    "nothing is there that was not written",
    "no write is there in part",
    "a write is there only with all that it saw",
    "a set has the items whose add no remove or clear saw",
    "a call with a token sees all that the token's call saw",
    "a current call sees all that its process saw before",
    "only a call with a token is behind a token",
    "each space is on exactly its three owners",
    "the copies and the final read of a space are equal",
    "each call ends once, and each final read is done",
    "the run did real work"};

struct ledger {
    std::uint64_t total = 0;
    std::multiset<id> runs;
    ids items;
    std::map<id, ids> traces;

    bool operator==(const ledger&) const = default;
};
struct call {
    std::string space, verb;
    id after = 0;
    std::string member;
    ids earlier = {}; // its session when it began
    std::string outcome = {};
    bool is_current = false;
    ledger seen = {};

    bool removes() const { return verb == "remove" || verb == "clear"; }
    bool counts() const { return verb == "count" || verb == "add" || removes(); }
    bool writes() const { return counts() || verb == "note"; }
};
struct copy {
    std::string digest;
    ledger has;
};
struct space {
    std::vector<id> acknowledged;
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
            begin(its, {word(), word(), next<id>(words), word()});
        } else if (what == "done" || what == "refused" || what == "unknown") {
            end(next<id>(words), what, words);
        } else if (what == "killed") {
            sessions_.erase(word());
        } else if (what == "member") {
            members_.insert(word());
        } else if (what == "owners") {
            const std::string member = word(), name = word();
            spaces_[name].owners[member] = {std::istream_iterator<std::string>(words), {}};
        } else if (what == "copy") {
            const std::string member = word(), name = word();
            spaces_[name].copies[member] = {word(), ledger_of(words)};
        } else if (what != "fault") {
            throw std::runtime_error("there is no '" + what + "'");
        }
    }

    // Prints a line for each rule, and returns whether all hold.
    bool judge() {
        for (const auto& [its, each] : calls_) judge_call(its, each);
        for (const auto& [name, each] : spaces_) judge_space(name, each);
        const std::string work = std::to_string(writes_) + " acknowledged writes, " +
                                 std::to_string(removes_) + " removes and clears, " +
                                 std::to_string(reads_) + " reads with a token, " +
                                 std::to_string(after_reads_) + " calls with a read's token, " +
                                 std::to_string(spaces_.size()) + " spaces";
        require(idle, writes_ >= least_writes && removes_ != 0 && reads_ >= least_reads, work);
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
    // The numbers up to the next semicolon.
    static std::vector<id> group_of(std::istream& words) {
        std::vector<id> group{std::istream_iterator<id>(words), {}};
        if (words.eof()) return group;
        words.clear();
        if (words.get() != ';') throw std::runtime_error("an id is not a number");
        return group;
    }
    ledger ledger_of(std::istream& words) {
        ledger made;
        made.total = next<std::uint64_t>(words);
        for (const id run : group_of(words)) made.runs.insert(run);
        for (const id item : group_of(words)) made.items.insert(item);
        while (!words.eof()) {
            const id write = next<id>(words);
            ids& saw = made.traces[write];
            for (const id each : group_of(words)) saw.insert(each);
            if (traces_.try_emplace(write, saw).first->second != saw)
                require(twice, false, "the traces of " + call_name(write));
        }
        return made;
    }
    static std::string call_name(id its) { return "call " + std::to_string(its); }
    static std::string copy_name(const std::string& member, const std::string& name) {
        return member + "'s copy of " + name;
    }
    void require(rule which, bool holds, const std::string& where) {
        if (!holds) broken_[which].push_back(where);
    }

    void begin(id its, call made) {
        if (made.after != 0 && !calls_.contains(made.after))
            throw std::runtime_error("there is no such call");
        made.earlier = sessions_[made.member][made.space];
        if (!calls_.emplace(its, made).second) throw std::runtime_error("the id is in use");
    }
    void end(id its, const std::string& outcome, std::istream& words) {
        const auto found = calls_.find(its);
        if (found == calls_.end()) throw std::runtime_error("there is no such call");
        call& ended = found->second;
        require(unended, ended.outcome.empty(), call_name(its));
        ended.outcome = outcome;
        const auto how = next<std::string>(words);
        require(tokenless, how != "behind_token" || ended.after != 0, call_name(its));
        if (outcome != "done") return;
        ended.is_current = how == "current";
        ids& session = sessions_[ended.member][ended.space];
        if (ended.is_current && ended.verb != "note") // it is checked against them
            for (const id each : ended.earlier) session.erase(each);
        session.insert(its);
        if (ended.writes()) return;
        next<std::string>(words);
        ended.seen = ledger_of(words);
        // Here, since only the calls that were invoked so far count.
        for (const id run : ended.seen.runs)
            if (!calls_.contains(run))
                require(invented, false, call_name(run) + " in " + call_name(its));
    }

    // These writes, and all that their commands saw.
    ids past_of(std::vector<id> open) const {
        ids past;
        while (!open.empty()) {
            const id write = open.back();
            open.pop_back();
            if (!past.insert(write).second || !traces_.contains(write)) continue;
            for (const id each : traces_.at(write)) open.push_back(each);
        }
        return past;
    }
    // What a call saw or wrote. Of a note, only what its token demands is known.
    ids seen_by(id its) const {
        const call& each = calls_.at(its);
        if (!each.writes()) return {each.seen.runs.begin(), each.seen.runs.end()};
        if (each.counts()) return past_of({its});
        ids known = each.after != 0 ? seen_by(each.after) : ids();
        known.insert(its);
        return known;
    }

    void judge_order(id its, const call& each) {
        const ids saw = seen_by(its);
        const auto follows = [&](rule which, id earlier) {
            if (!std::ranges::includes(saw, seen_by(earlier)))
                require(which, false, call_name(its) + " after " + call_name(earlier));
        };
        if (each.after != 0) follows(stale, each.after);
        if (!each.is_current) return;
        for (const id earlier : each.earlier) follows(forgetful, earlier);
    }
    void judge_call(id its, const call& each) {
        require(unended, !each.outcome.empty(), call_name(its));
        space& target = spaces_[each.space];
        if (each.counts() && traces_.contains(its)) judge_order(its, each);
        if (each.outcome != "done") return;
        if (each.after != 0 && !calls_.at(each.after).writes()) ++after_reads_;
        if (each.writes()) {
            ++writes_;
            if (each.removes()) ++removes_;
            return target.acknowledged.push_back(its);
        }
        judge_state(each.space, each.seen, " in " + call_name(its));
        judge_order(its, each);
        if (each.verb == "final") target.final_read = &each;
        if (each.after != 0) ++reads_;
    }
    // What holds for any copy at any time.
    void judge_state(const std::string& name, const ledger& seen, const std::string& in) {
        std::uint64_t counts = 0;
        for (const id run : seen.runs) {
            const auto found = calls_.find(run);
            if (found == calls_.end() || !found->second.writes() || found->second.space != name) {
                require(invented, false, call_name(run) + in);
                continue;
            }
            if (seen.runs.count(run) > 1) require(twice, false, call_name(run) + in);
            if (found->second.outcome == "refused") require(refused, false, call_name(run) + in);
            if (!seen.traces.contains(run)) require(torn, false, call_name(run) + in);
            counts += found->second.counts() ? 1U : 0U;
        }
        require(torn, seen.total == counts, "the total" + in);
        for (const auto& [write, saw] : seen.traces) {
            if (!seen.runs.contains(write)) require(torn, false, call_name(write) + in);
            for (const id each : saw)
                if (!seen.runs.contains(each)) require(unordered, false, call_name(write) + in);
        }
        ids items;
        for (id item = 0; item < item_count; ++item)
            if (should_have(seen, item)) items.insert(item);
        require(wrong_items, seen.items == items, "the items" + in);
    }
    bool should_have(const ledger& seen, id item) const {
        std::vector<id> adds, removes;
        for (const id run : seen.runs) {
            if (!calls_.contains(run)) continue;
            const std::string& verb = calls_.at(run).verb;
            const bool names_it = run % item_count == item;
            if (verb == "add" && names_it) adds.push_back(run);
            if (verb == "clear" || (verb == "remove" && names_it)) removes.push_back(run);
        }
        const ids cancelled = past_of(removes);
        return std::ranges::any_of(adds, [&](id add) { return !cancelled.contains(add); });
    }
    void judge_final(const std::string& name, const space& its, const ledger& seen,
                     const std::string& in) {
        judge_state(name, seen, in);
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
    std::map<id, ids> traces_; // from all ledgers
    // By member and space: the done calls of its process that no current one has followed yet.
    std::map<std::string, std::map<std::string, ids>> sessions_;
    std::size_t writes_ = 0, removes_ = 0, reads_ = 0, after_reads_ = 0;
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
