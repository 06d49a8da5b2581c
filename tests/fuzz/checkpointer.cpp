// SPDX-License-Identifier: Apache-2.0
// Any heads, messages and calls. What decodes goes to a running worker and to an operator's calls.
#include <stream/checkpoint_store.hpp>
#include <stream/detail/checkpointer/coordinator.hpp>
#include <testing/memory_store.hpp>

#include "target.hpp"

#include <optional>
#include <string>

namespace checkpointer_target {

using namespace joinery;
namespace inner = stream::detail::checkpointing;

template <class T>
std::optional<T> decoded(fuzz::view bytes) {
    T value;
    bool is_taken = false;
    fuzz::bounded(bytes.size(), 512, "bounded memory",
                  [&] { is_taken = wire::decode_nested(bytes, value); });
    if (!is_taken) return std::nullopt;
    fuzz::require(std::ranges::equal(wire::encode_nested(value), bytes), "one encoding");
    return value;
}

// The greatest wins. One that begins with 255 has another type.
inner::summary_bytes merge(std::span<const inner::summary_bytes* const> all) {
    inner::summary_bytes sum;
    for (const auto* each : all) sum = (std::max)(sum, *each);
    if (!sum.empty() && sum[0] == std::byte{255}) throw std::runtime_error("another type");
    return sum;
}

bool is_readable(const inner::summary_bytes& one) {
    return one.size() != 1 || one[0] != std::byte{255};
}

class worker {
public:
    explicit worker(const stream::checkpointer_options& options)
        : all_(settings(), 1, options, {merge, is_readable}) {}

    void play(fuzz::source& input) {
        const std::size_t what = input.below(5);
        const std::uint8_t number = input.byte();
        const crdt::replica_id from{number};
        if (what == 0 && all_.shared.options.has_journals) {
            const fuzz::view bytes = input.part();
            inner::featured_head<> next;
            if (wire::decode_nested(bytes, next) && next.unknown_feature().empty())
                store(next.content, from);
        } else if (what == 0) {
            if (auto made = decoded<inner::head>(input.part())) store(*made, from);
        } else if (what == 1) {
            if (auto said = decoded<inner::message>(input.part()))
                all_.peers.messages.emplace_back(from, std::move(*said));
        } else if (what == 2) {
            auto said = decoded<inner::call>(input.part());
            if (said && said->what == inner::call::kind::plan)
                said->number ^= all_.link.current().token();
            if (said) all_.peers.calls.emplace_back(from, *said);
        } else if (what == 3) {
            operate(number);
        }
        for (int i = 0; i < 6; ++i) turn(std::chrono::milliseconds(what == 4 ? 10 * number : 10));
        const auto stored = store_.get(all_.shared.keys.of_head()).value;
        if (stored && !may_wrap_) inner::decode_head(*stored); // all that is written can be read
    }

private:
    static gossip::config settings() {
        gossip::config made;
        made.name = made.address = "self";
        return made;
    }
    /// The member `own` becomes this worker.
    void store(inner::head& made, crdt::replica_id own) {
        if (made.index_of(all_.peers.self.id) != inner::nobody) return;
        for (inner::member_record& each : made.members)
            if (each.id == own) each.id = all_.peers.self.id;
        for (const auto& each : made.latest().objects)
            store_.put(all_.shared.keys.of_object(each.first), std::string(16, 'x'));
        store_.put(all_.shared.keys.of_head(), inner::encode_head(made));
        may_wrap_ = may_wrap_ || (made.sequence | made.generation | made.epoch) >> 63U != 0;
    }
    void operate(unsigned number) try {
        stream::checkpoint_store job(store_, "job");
        const std::string which = std::to_string(number / 4);
        if (number % 4 == 0) job.pin("name", which);
        if (number % 4 == 1) job.unpin("name");
        if (number % 4 == 2) job.roll_back(which);
        if (number % 4 == 3) job.copy(which, store_, "copy");
    } catch (const std::runtime_error&) { // a refusal
    }
    void follow() {
        const auto event = all_.copies.poll(true);
        const auto* target = event ? std::get_if<inner::catch_up>(&*event) : nullptr;
        stream::checkpointer_status status;
        all_.copies.describe(status);
        if (target == nullptr || !all_.copies.reader) return;
        inner::journal_offsets offsets;
        for (const auto& [group, journal] : target->journals) offsets[group] = journal.begin;
        all_.copies.reader->fetch(offsets);
    }
    void turn(gossip::duration after) {
        all_.turn(now_ += after);
        while (auto asked = inner::pop_front(all_.shared.requests)) {
            asked->perform(store_);
            all_.answers.push_back(std::move(*asked));
        }
        follow();
        const auto event = all_.as_member ? all_.as_member->poll() : std::nullopt;
        if (!event) return;
        if (const auto* restore = std::get_if<0>(&*event)) {
            state_ = {.inputs = restore->inputs};
            journals_ = restore->journals;
            if (!restore->groups.empty()) state_.groups[restore->groups.begin()->first].resize(9);
            all_.as_member->confirm_restore();
        } else if (const auto* begin = std::get_if<stream::checkpoint_begin>(&*event)) {
            for (auto& [group, journal] : journals_)
                state_.journals[group] = journal.append(begin->epoch, {});
            if (!may_wrap_) all_.as_member->submit(begin->epoch, state_);
        } else {
            all_.as_member->confirm_commit(all_.as_member->known().epoch);
        }
    }

    testing::memory_store store_;
    inner::coordinator all_;
    std::map<std::uint32_t, stream::checkpoint_journal> journals_;
    inner::member::snapshot state_;
    gossip::time_point now_;
    bool may_wrap_ = false; ///< a counter is where no job gets
};

void run(const std::uint8_t* data, std::size_t size) {
    stream::checkpointer_options plain{.job = "job", .key_groups = 3}, warm = plain;
    warm.has_journals = warm.has_failover_copies = true;
    warm.warm_up_timeout = std::chrono::seconds(5);
    for (const auto& options : {plain, warm}) {
        fuzz::source input(std::as_bytes(std::span(data, size)));
        worker one(options);
        for (int i = 0; i < 16 && !input.empty(); ++i) one.play(input);
    }
}

const fuzz::target target("checkpointer", run);

} // namespace checkpointer_target
