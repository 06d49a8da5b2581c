// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "node.hpp"
#include "oracle.hpp"
#include "watched_store.hpp"

#include <extras/consumer_base.hpp>
#include <stream/checkpointer.hpp>
#include <stream/outbox.hpp>

namespace consumer_simulation {

/// The way to the sink. Steps arrive late, also after their worker's death, or get lost.
struct sink_link {
    oracle& sink;
    ledger& commits;
    bool is_reachable = true;
    bool has_mishaps = true;
};

/// What slows one worker's reading of the rates.
struct rates_handicap {
    millis call_time{0};
    std::optional<std::uint64_t> fetch_limit = {};
    bool is_cut_off = false;
};

/// One run of a worker, with any program.
class worker {
public:
    rates_handicap handicap;

    virtual ~worker() = default;
    virtual network_node make_node(const gossip::config& settings,
                                   const stream::checkpointer_options& options) = 0;
    /// Returns how long its handlers and copies have taken.
    virtual millis step(network_node& node) = 0;
    virtual bool has_exited() const = 0;
    virtual extras::detail::consumer_status status() const = 0;
};

/// A consumer whose turns the simulation gives.
template <class Totals>
class simulated_consumer : public extras::consumer_base<Totals> {
    using base = extras::consumer_base<Totals>;

public:
    template <class Outbox>
    simulated_consumer(stream::keyed_state& state, Outbox& output,
                       const extras::consumer_options& options,
                       const extras::detail::consumer_logger& log,
                       const std::function<std::chrono::steady_clock::time_point()>& read_clock)
        : base(state, output, options, log, read_clock) {}

    using base::attach;
    using base::inner_loop;
    using base::run_turn;
    using typename base::summary;
};

template <class Row, class Totals = std::monostate>
class program : public worker {
    using summary = typename simulated_consumer<Totals>::summary;
    using outbox = stream::outbox<Row>;
    using record = extras::consumer_record;
    struct handler_error : std::runtime_error {
        using std::runtime_error::runtime_error;
    };

public:
    program(stage& on, job& its, sink_link& link, bool reads_audit)
        : on_(on), job_(its), link_(link) {
        const auto on_profile = [this](const record& each) { this->on_profile(each); };
        consumer_.read("profiles", sources_[profiles], on_profile,
                       {.is_table = its.has_table, .on_tombstone = on_profile});
        consumer_.read("clicks", sources_[clicks], [this](const record& each) { on_click(each); },
                       {});
        if (reads_audit)
            consumer_.read("audit", sources_[audit], [this](const record& each) { on_audit(each); },
                           {.starts_at = extras::topic_start::end, .is_table = true});
        consumer_.on_timer(timers_, std::bind_front(&program::on_timer, this));
    }

    network_node make_node(const gossip::config& settings,
                           const stream::checkpointer_options& options) override {
        name_ = settings.name;
        // The budget follows from `keep`. Only the consumer gets a large one, since a head with so
        // many checkpoints would be slow.
        stream::checkpointer_options fitted = options;
        if (job_.summary_bytes) fitted.keep = head_bytes / *job_.summary_bytes;
        fitted = loop_.fit(fitted);
        fitted.keep = options.keep;
        return network_node(stream::checkpointer<summary>(settings, on_.random.next(), fitted));
    }
    millis step(network_node& node) override {
        busy_ = 0ms;
        consumer_.attach(node.checkpoints<summary>()); // the network moves it when a node is added
        for (const auto& [asked, key] : std::exchange(answers_, {})) {
            if (key)
                output_.answered(asked, *key);
            else if (output_.awaits(asked))
                send(asked);
        }
        before_turns();
        try {
            const stream::timestamp wall(start_of_run + on_.now());
            while (consumer_.run_turn(wall) && !loop_.has_exited() && busy_ == 0ms) {}
        } catch (const handler_error& failed) {
            loop_.fail(failed.what());
        } catch (const std::runtime_error&) {
            const bool lacks_summary = std::same_as<Totals, std::monostate>;
            if (!loop_.has_exited() || !lacks_summary || !link_.commits.has_had_summary) throw;
            ++on_.seen["worker stopped by the summary"];
        }
        if (!node.has_joined() && loop_.may_join()) {
            on_join();
            node.join();
        }
        after_turns();
        while (const auto next = output_.poll_step()) {
            expect(owns(next->slot.index()), "the outbox delivers from a copy");
            send(*next);
        }
        expect(!output_.poll_warning() || link_.commits.rollback_generation != 0,
               "a sound job is warned of repeated output");
        if (output_.poll_skipped_fields()) ++on_.seen["row of the newer program"];
        return busy_;
    }
    bool has_exited() const override { return loop_.has_exited(); }
    extras::detail::consumer_status status() const override { return loop_.status(); }

protected:
    static constexpr std::size_t head_bytes = std::size_t{16} << 20U;

    /// Is called with each row before it is emitted.
    virtual void aggregate(std::uint32_t /*group*/, call& /*row*/) {}
    virtual void on_join() {}
    virtual void before_turns() {}
    virtual void after_turns() {}

    /// Whether the stored head has given the group to this worker for its last restore, and the
    /// state has not released it since.
    bool owns(std::uint32_t group) const {
        const auto& core = stream::detail::keyed::access::core_of(state_);
        return core.has(group) && link_.commits.owners[core.generation()][group] == name_;
    }
    void on_copy() {
        busy_ += job_.copy_time;
        ++on_.seen["copy played"];
        ++on_.seen[state_.is_restored() ? "copy on a member" : "copy on a standby"];
        if (job_.copy_time > 100ms) ++on_.seen["copy played slowly"];
    }

    static std::int64_t ms_of(stream::timestamp time) { return time.time_since_epoch().count(); }
    static call call_at(origin source, stream::timestamp time, std::string_view key = {}) {
        call result{};
        result.source = source;
        result.time = ms_of(time);
        result.key = key;
        return result;
    }

    void on_profile(const record& profile) {
        if (profile.has_null_value)
            profiles_.erase(profile.group, profile.key);
        else
            profiles_.put(profile.group, profile.key, std::string(profile.bytes));
        emit(profile.group, call_for(profiles, profile));
    }
    void on_click(const record& click) {
        call result = call_for(clicks, click);
        auto& [count, deadline] = sessions_.update(click.group, click.key);
        timers_.cancel(click.group, stream::timestamp(millis(deadline)), click.key);
        deadline = std::max(deadline, result.time + session_gap.count());
        timers_.set(click.group, stream::timestamp(millis(deadline)), click.key);
        result.count = ++count;
        result.profile = profiles_.find(click.group, click.key).value_or("");
        if (click.bytes == malformed) {
            aggregate(click.group, result);
            output_.emit(click.group, Row{}); // the ledger does not have it
            throw stream::bad_field("a malformed click");
        }
        emit(click.group, result);
        if (is_bad(result.time)) consumer_.reject(click, "a bad click");
    }
    void on_audit(const record& entry) {
        if (state_.generation() > link_.commits.rollback_generation) {
            const auto first = job_.first_audited.try_emplace(entry.partition, entry.offset).first;
            first->second = std::min(first->second, entry.offset);
        }
        emit(entry.group, call_for(audit, entry));
    }
    void on_timer(std::uint32_t group, stream::timestamp time, const std::string& key) {
        call result = call_at(timer, time, key);
        result.count = sessions_.update(group, key).first;
        sessions_.erase(group, key);
        emit(group, result);
    }

    call call_for(origin source, const record& from) {
        if (job_.poison == std::pair(input_id(source, from.partition), from.offset))
            throw handler_error("a poison record");
        call result = call_at(source, from.event_time, from.key);
        result.offset = from.offset;
        result.is_late = from.is_late;
        return result;
    }
    void emit(std::uint32_t group, const call& result) {
        expect(owns(group), "a handler is called for a copy");
        Row row{};
        row.result = result;
        row.result.epoch = state_.open_epoch();
        row.result.clock = (start_of_run + on_.now()).count();
        aggregate(group, row.result);
        link_.commits.on_emit(state_.generation(), group, row.result);
        if constexpr (std::same_as<Row, newer_row>) row.version = "2";
        output_.emit(group, row);
        busy_ += job_.call_time;
        if (std::exchange(job_.throws_once, false)) throw handler_error("a passing fault");
    }

    void send(const typename outbox::step& asked) {
        const bool is_late = link_.has_mishaps && on_.one_in(30);
        const bool is_lost = link_.has_mishaps && on_.one_in(30);
        if (!is_late && !is_lost && link_.is_reachable)
            return on_.after(on_.between(0ms, 40ms), [this, asked] {
                answers_.emplace_back(asked, link_.sink.perform(asked));
            });
        on_.after(200ms, [this, asked] { answers_.emplace_back(asked, std::nullopt); });
        if (is_late) on_.after(on_.between(0ms, 5s), [this, asked] { link_.sink.perform(asked); });
    }
    void log(const char* event, const std::string& text) const {
        on_.log(event, text);
        ++on_.seen[std::string("logged ") + event];
    }

    stage& on_;
    job& job_;
    sink_link& link_;
    std::string name_;
    millis busy_{0}; ///< in this step
    std::array<topic_source, 3> sources_{
        {{on_, job_.topics[profiles]}, {on_, job_.topics[clicks]}, {on_, job_.topics[audit]}}};
    stream::keyed_state state_{
        std::make_unique<watched_store>(on_, std::bind_front(&program::owns, this),
                                        [this] { on_copy(); }),
        {.max_pending_bytes = 64U << 10U}};
    stream::keyed_table<std::string, std::string> profiles_ =
        state_.table<std::string, std::string>(1);
    /// The number of clicks, and the deadline.
    stream::keyed_table<std::string, std::pair<std::uint64_t, std::int64_t>> sessions_ =
        state_.table<std::string, std::pair<std::uint64_t, std::int64_t>>(2);
    stream::timer_table<std::string> timers_ = state_.timers<std::string>(3);
    outbox output_{state_, {.max_undelivered_bytes = 16U << 10U}};
    simulated_consumer<Totals> consumer_{
        state_, output_, job_.timing,
        [this](auto, const char* event, const std::string& text) { log(event, text); },
        [this] { return std::chrono::steady_clock::time_point(1h + on_.now() + busy_); }};
    extras::detail::consumer_loop& loop_ = consumer_.inner_loop();
    std::vector<std::pair<typename outbox::step, std::optional<stream::sink_key>>> answers_;
};

} // namespace consumer_simulation
