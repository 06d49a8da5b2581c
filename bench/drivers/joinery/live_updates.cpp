// SPDX-License-Identifier: Apache-2.0
// Updates of one field of a struct, from the call to the merged and indexed state on another side.
// The arguments are those of a scene, whose variant is `document` or `engines`.
#include "data.hpp"
#include "meters.hpp"
#include "scene.hpp"
#include "types.hpp"
#include "workload.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/struct.hpp>
#include <gossip/engine.hpp>
#include <gossip/sync.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::bench::driver {
namespace {

using namespace std::chrono_literals;
using write = operation<std::string>;
using plan = scene<std::string>;

using lww_map = types::lww_map<std::string>;
using registers = types::registers<std::string>;
struct counter {
    static crdt::g_counter change(crdt::g_counter& count, crdt::replica_id self, const write&) {
        return count.increment(self);
    }
    static std::uint64_t digest_of(const crdt::g_counter& count) {
        return digest("") * static_cast<std::uint64_t>(count.value());
    }
};

struct profiles {
    BOOST_HANA_DEFINE_STRUCT(profiles, (lww_map::state, names), (registers::state, notes),
                             (crdt::g_counter, visits));
    bool operator==(const profiles&) const = default;
};

profiles filled(const plan& work) {
    profiles state;
    for (std::uint64_t number = 0; number < work.keys(); ++number) {
        const crdt::replica_id writer = writer_id(number % work.writers);
        const write entry = work.write(number, number);
        lww_map::change(state.names, writer, entry);
        registers::change(state.notes, writer, entry);
        counter::change(state.visits, writer, entry);
    }
    return state;
}

/// Change 0 comes before these and is not counted, since a first write does work only once.
std::vector<write> counted_changes(const plan& work) {
    std::vector<write> changes;
    for (std::uint64_t number = 1; number <= work.updates(); ++number)
        changes.push_back(work.change(number));
    return changes;
}

template <class Type>
auto mutator(const write& what) {
    return [&what](auto& field, crdt::replica_id self) { return Type::change(field, self, what); };
}

template <class Type, auto Field>
void between_documents(const plan& work, figures& measured) {
    gossip::document<profiles> client(filled(work));
    gossip::document<profiles> server(client.state());
    require(client.fingerprint() == server.fingerprint(), "a copy differs"); // builds the indexes
    const auto send = [&](const write& what) {
        return client.message(client.update(writer_id(0), Field, mutator<Type>(what)));
    };
    bytes reply = server.answer(send(work.change(0)));

    const std::vector<write> changes = counted_changes(work);
    std::vector<bytes> messages;
    messages.reserve(changes.size());
    const double send_ns = counted([&] {
        for (const write& each : changes) messages.push_back(send(each));
    });
    const double answer_ns = counted([&] {
        for (const bytes& each : messages) reply = server.answer(each);
    });
    require(gossip::reply_status(reply) == gossip::sync_status::done, "a message was refused");
    require(server.state() == client.state() && server.fingerprint() == client.fingerprint(),
            "the server differs from the client");

    measured.add_mean("send", send_ns, changes.size());
    measured.add_mean("answer", answer_ns, changes.size());
    measured.add_digest("check-applied", Type::digest_of(server.state().*Field));
    measured.add_digest("digest-messages", digest_of_bytes(messages));
}

/// Two engines in simulated time, on a link without delay or loss.
class engine_pair {
public:
    using engine = gossip::engine<profiles>;

    engine writer{settings("east", "west"), 1};
    engine reader{settings("west", "east"), 2};

    void run_for(gossip::duration time) {
        const gossip::time_point end = now_ + time;
        do_what_is_due();
        while (now_ < end) {
            now_ = std::min({writer.next_deadline(), reader.next_deadline(), end});
            do_what_is_due();
        }
    }

    bool agree() const {
        return reader.state() == writer.state() && reader.root() == writer.root();
    }

private:
    static gossip::config settings(const char* name, const char* other) {
        gossip::config made;
        made.name = name;
        made.incarnation = 1;
        made.seeds = {other};
        return made;
    }

    void do_what_is_due() {
        for (engine* each : {&writer, &reader})
            if (each->next_deadline() <= now_) each->tick(now_);
        for (bool is_busy = true; is_busy;) {
            is_busy = deliver(writer, "east", reader);
            is_busy |= deliver(reader, "west", writer);
        }
    }

    /// Returns whether there was a datagram.
    bool deliver(engine& from, std::string_view address, engine& to) {
        bool has_sent = false;
        while (const auto datagram = from.poll_outgoing(buffer_)) {
            to.receive(address, std::span(buffer_).first(datagram->size), now_);
            has_sent = true;
        }
        while (from.poll_event()) {}
        return has_sent;
    }

    gossip::time_point now_{};
    bytes buffer_ = bytes(1400);
};

template <class Type, auto Field>
void between_engines(const plan& work, figures& measured) {
    engine_pair engines;
    engines.writer.merge_local(filled(work));
    engines.writer.update(Field, mutator<Type>(work.change(0)));
    engines.run_for(2min);
    require(engines.agree(), "the engines have not met");

    const std::vector<write> changes = counted_changes(work);
    const double ns = counted([&] {
        for (const write& each : changes) {
            engines.writer.update(Field, mutator<Type>(each));
            engines.run_for(10ms);
        }
        engines.run_for(400ms); // for the last updates to arrive
    });
    require(engines.agree(), "the reader differs from the writer");
    measured.add_mean("update", ns, changes.size());
}

template <class Type, auto Field>
void update_field(const arguments& given, figures& measured) {
    if (given[0] == "document")
        between_documents<Type, Field>(plan(given), measured);
    else
        between_engines<Type, Field>(plan(given), measured);
}

void run_updates(const arguments& given, figures& measured) {
    const std::map<std::string, workload> by_name{
        {"lww_map", update_field<lww_map, &profiles::names>},
        {"registers", update_field<registers, &profiles::notes>},
        {"g_counter", update_field<counter, &profiles::visits>}};
    require(by_name.contains(given.at(1)), "there is no such type");
    by_name.at(given[1])(given, measured);
}

const registration documents("document", run_updates);
const registration two_engines("engines", run_updates);

} // namespace
} // namespace joinery::bench::driver
