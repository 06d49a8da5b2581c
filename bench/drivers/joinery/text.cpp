// SPDX-License-Identifier: Apache-2.0
// The replay of an editing history. The arguments are: text FILE REPEATS. Only opening is repeated.
// Times are in ms.
#include "data.hpp"
#include "edits.hpp"
#include "meters.hpp"
#include "workload.hpp"

#include <crdt/text.hpp>
#include <wire/codec.hpp>

#include <string>
#include <vector>

namespace joinery::bench::driver {
namespace {

template <class Send>
void play(crdt::text& text, const std::vector<edit>& edits, Send send) {
    const crdt::replica_id author = writer_id(0);
    for (const edit& each : edits) {
        if (each.erased != 0) send(text.erase(author, each.at, each.erased));
        if (!each.inserted.empty()) send(text.insert(author, each.at, each.inserted));
    }
}

/// Returns the final text.
std::string update_and_apply(const std::vector<edit>& edits, figures& measured) {
    crdt::text sender;
    std::vector<bytes> deltas;
    deltas.reserve(2 * edits.size());
    const auto keep = [&](const crdt::text& delta) {
        deltas.push_back(wire::encode_nested(delta));
    };
    measured.add("update", timed([&] { play(sender, edits, keep); }) / 1e6);
    measured.add_mean("delta", total_size(deltas), deltas.size());
    measured.add_digest("digest-deltas", digest_of_bytes(deltas));

    crdt::text receiver;
    const double ns = timed([&] {
        for (const bytes& each : deltas) {
            crdt::text delta;
            require(wire::decode_nested(each, delta), "a delta was refused");
            receiver.merge(delta);
        }
    });
    measured.add("apply", ns / 1e6);
    require(receiver.value() == sender.value(), "the receiver differs from the sender");
    return sender.value();
}

void open_and_edit(const bytes& saved, const std::string& expected, figures& measured) {
    const double heap_before = heap_bytes();
    crdt::text text;
    double open_ns = 0;
    {
        std::string content;
        open_ns = timed([&] {
            text = wire::decode<crdt::text>(saved);
            content = text.value();
        });
        require(content == expected, "the loaded text differs");
    }
    const double edit_ns = timed([&] { text.insert(writer_id(1), 500, "x"); });
    measured.add("memory", heap_bytes() - heap_before);
    measured.add("open", open_ns / 1e6);
    measured.add("edit", (open_ns + edit_ns) / 1e6);
}

void replay(const arguments& given, figures& measured) {
    const std::string file = read_file(given.at(1));
    const std::vector<edit> edits = parse(file);
    const std::string content = update_and_apply(edits, measured);
    measured.add("length", static_cast<double>(content.size()));
    measured.add_digest("check-text", digest(content));

    crdt::text text;
    measured.add("typed", timed([&] { play(text, edits, [](const crdt::text&) {}); }) / 1e6);
    bytes saved;
    measured.add("save", timed([&] { saved = wire::encode(text); }) / 1e6);
    measured.add("saved", static_cast<double>(saved.size()));
    measured.add_digest("digest-saved", digest_of_bytes(saved));
    for (int left = std::stoi(given.at(2)); left > 0; --left)
        open_and_edit(saved, content, measured);
}

const registration texts("text", replay);

} // namespace
} // namespace joinery::bench::driver
