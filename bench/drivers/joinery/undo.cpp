// SPDX-License-Identifier: Apache-2.0
// An editing history in which each edit is a step that can be undone. The arguments are: undo FILE.
// Restoring the whole text is timed in ms, and the rest in µs.
#include "data.hpp"
#include "edits.hpp"
#include "meters.hpp"
#include "workload.hpp"

#include <crdt/text.hpp>
#include <crdt/undo_history.hpp>
#include <wire/codec.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace joinery::bench::driver {
namespace {

constexpr std::size_t kept_steps = 100;

crdt::text make(const edit& what, crdt::text& text, crdt::replica_id self) {
    if (what.erased == 0) return text.insert(self, what.at, what.inserted);
    crdt::text delta = text.erase(self, what.at, what.erased);
    if (!what.inserted.empty()) crdt::extend(delta, text.insert(self, what.at, what.inserted));
    return delta;
}

class editor {
public:
    void record(const edit& what) {
        const auto change = [&](crdt::text& text, crdt::replica_id self) {
            return make(what, text, self);
        };
        history_.record(change)(text_, author_);
    }

    void record_all(const std::vector<edit>& edits) {
        for (const edit& each : edits) record(each);
    }

    void erase_all() { record({0, static_cast<std::uint32_t>(text_.size()), {}}); }

    crdt::text undo() {
        require(history_.can_undo(), "no step is left to undo");
        return history_.undo()(text_, author_);
    }

    std::uint64_t text_digest() const { return digest(text_.value()); }

private:
    crdt::replica_id author_ = writer_id(0);
    crdt::text text_;
    crdt::undo_history<crdt::text> history_{kept_steps};
};

void record_and_undo(const std::vector<edit>& edits, figures& measured) {
    editor user;
    measured.add_mean("record", timed([&] { user.record_all(edits); }) / 1e3, edits.size());
    measured.add_digest("check-text", user.text_digest());
    double total_ns = 0;
    for (std::size_t i = 0; i < kept_steps; ++i) {
        const double ns = timed([&] { user.undo(); });
        measured.add("undo-median", ns / 1e3);
        total_ns += ns;
    }
    measured.add_mean("undo", total_ns / 1e3, kept_steps);
    measured.add_digest("check-undone", user.text_digest());
}

void erase_all_and_undo(const std::vector<edit>& edits, figures& measured) {
    editor user;
    user.record_all(edits);
    user.erase_all();
    crdt::text delta;
    measured.add("restore", timed([&] { delta = user.undo(); }) / 1e6);
    measured.add("restore-delta", static_cast<double>(wire::encode_nested(delta).size()));
    measured.add_digest("check-restored", user.text_digest());
}

void replay(const arguments& given, figures& measured) {
    const std::string file = read_file(given.at(1));
    const std::vector<edit> edits = parse(file);
    record_and_undo(edits, measured);
    erase_all_and_undo(edits, measured);
}

const registration undo_workload("undo", replay);

} // namespace
} // namespace joinery::bench::driver
