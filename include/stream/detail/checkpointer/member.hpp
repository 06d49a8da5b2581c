// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "download.hpp"
#include "journal_fetch.hpp"
#include "messages.hpp"
#include "presence_check.hpp"
#include "repair_meter.hpp"
#include "scrubber.hpp"
#include "upload.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// This worker's part in one generation: it restores, stores its snapshots, and reports them.
///
/// Invariant  a share is reported only when its objects are stored, and the head has the inputs
///            that were added before it. An upload begins only when the epoch before is committed,
///            so unchanged groups name objects that the head keeps.
class member {
public:
    using event = checkpoint_event<summary_bytes>;
    using snapshot = checkpoint_snapshot<summary_bytes>;

    member(context& shared, const head& current, std::uint32_t index)
        : context_(shared),
          index_(index),
          io_(shared, current),
          scrubber_(shared, current),
          presence_(shared, current, scrubber_),
          known_(notice::of(current)),
          restored_epoch_(current.epoch),
          submitted_(current.epoch),
          polled_begin_(current.epoch),
          polled_commit_(current.epoch) {
        report_.generation = restore_.generation = current.generation;
        restore_.epoch = current.epoch;
        restore_.token = extension_.token = current.token();
        restore_.is_after_end = current.notes().kind() == epoch_kind::end;
        restore_.last_watermark = current.last_watermark();
        restore_.self = index;
        restore_.owners = current.owners;
        restore_.watermark = known_.watermark;
        restore_.summary = known_.summary;
        for (const member_record& each : current.members)
            restore_.members.push_back({each.name, each.metadata});
        select_share(current);
        scrubber_.watch(share_);
        download_.emplace(share_, restore_);
    }
    member(const member&) = delete;
    member& operator=(const member&) = delete;

    const notice& known() const { return known_; }
    const report& reported() const { return report_; }
    message next_message() const { return {report_, extension_, checks_}; }
    std::uint64_t token() const { return extension_.token; }
    /// The epoch of the last snapshot, or of the restore.
    std::uint64_t submitted() const { return submitted_; }
    /// Whether the processor has polled the restore, so that it may have read input.
    bool has_started() const { return is_delivered_; }
    /// Whether a snapshot waits until the head has the inputs that were added before it.
    bool awaits_inputs() const { return !awaited_inputs_.empty(); }
    /// Whether an object is in doubt until the head has been read again.
    bool awaits_head() const {
        return io_.awaits_head() || scrubber_.awaits_head() || presence_.awaits_head();
    }
    /// Whether the restore waits for an object that no worker could read.
    bool awaits_lost_object() const { return is_reading() && !scrubber_.lost().empty(); }
    /// How long all reads of the restore have failed.
    duration download_failing_for() const { return is_reading() ? io_.failing_for() : duration(0); }
    /// Why this program cannot keep the summary of one of its key groups; empty if it can.
    const std::string& misfit() const { return misfit_; }
    bool has_failed() const { return has_failed_; }
    /// How many of the worker's connections a follower must leave to it.
    std::size_t reserved_connections() const { return upload_ ? 6 : 4; }
    checkpointer_phase phase() const {
        using enum checkpointer_phase;
        return has_failed_            ? failed
               : download_            ? downloading
               : report_.has_restored ? running
                                      : restoring;
    }

    // The processor
    std::optional<event> poll() {
        if (download_) return std::nullopt;
        if (!std::exchange(is_delivered_, true)) return std::move(restore_);
        if (!report_.has_restored) return std::nullopt;
        // A member that a barrier has driven may hear of a commit before that epoch's begin.
        if (polled_begin_ < known_.epoch && !has_failed_)
            return begin(polled_begin_ + 1 == known_.epoch ? known_.kind : epoch_kind::regular);
        if (std::exchange(polled_commit_, known_.epoch) < known_.epoch)
            return checkpoint_committed<summary_bytes>{known_.generation, known_.epoch, known_.kind,
                                                       known_.watermark, known_.summary};
        if (polled_begin_ == known_.epoch && known_.next && !has_failed_)
            return begin(*known_.next);
        return std::nullopt;
    }
    bool can_poll() const {
        if (!report_.has_restored) return !download_ && !is_delivered_;
        const std::uint64_t begun = known_.epoch + (known_.next ? 1 : 0);
        return polled_commit_ < known_.epoch || (polled_begin_ < begun && !has_failed_);
    }
    journal_fetch& journals_to_fetch() {
        if (!is_delivered_ || submitted_ != restored_epoch_)
            throw std::invalid_argument(
                "checkpointer: fetch comes after a restore, and before its first submit");
        return journals_;
    }
    journal_fetch& journals() { return journals_; }
    const journal_fetch& journals() const { return journals_; }
    void confirm_restore() { set(report_.has_restored, is_delivered_); }
    void confirm_commit(std::uint64_t epoch) {
        if (known_.kind != epoch_kind::regular && epoch == known_.epoch && epoch == polled_commit_)
            set(report_.has_confirmed_last, true);
    }
    void request_epoch() { set(report_.wanted, (std::max)(polled_begin_, submitted_) + 1); }
    void stop() { set(report_.is_stopping, true); }
    void fail() { has_failed_ = true; }
    bool submit(std::uint64_t epoch, snapshot state) {
        if (has_failed_) return false;
        check(epoch, state);
        submitted_ = epoch;
        waiting_ = std::move(state);
        awaited_inputs_ = context_.inputs.pending();
        return true;
    }

    // The others, and the store
    void on_head(const head& current) {
        assert(current.generation == known_.generation);
        std::erase_if(awaited_inputs_,
                      [&](const auto& name) { return !context_.inputs.is_pending(name); });
        std::erase_if(share_.inputs, [&](const auto& each) {
            const auto found = current.inputs.find(each.first);
            return found == current.inputs.end() || found->second != index_;
        });
        on_notice(notice::of(current));
    }
    void on_notice(notice news) {
        const bool is_newer = news.epoch > known_.epoch;
        if (is_newer && news.epoch == report_.epoch && context_.codec.is_readable(news.summary))
            known_ = std::move(news);
        else if (news.epoch == known_.epoch && !known_.next)
            known_.next = news.next;
    }
    /// The leader asks for this check of the objects.
    void on_check(std::uint64_t number) {
        if (number <= requested_check_) return;
        requested_check_ = number;
        presence_.start();
    }
    /// A follower could not read this object.
    void on_lost_object(const object_name& name) { scrubber_.verify_now(name); }
    void answered(request done) {
        if (presence_.awaits(done)) return presence_.answered(std::move(done));
        if (!io_.awaits(done)) return scrubber_.answered(std::move(done));
        auto object = io_.answered(std::move(done));
        if (!object) return;
        scrubber_.on_object(*object);
        if (download_) download_->on_object(*object);
        if (journals_.awaits(object->name)) return journals_.on_object(std::move(*object));
        if (upload_) upload_->on_object(std::move(*object));
    }
    /// Returns whether next_message() has changed.
    bool advance() {
        context_.resolve("store_slow");
        if (download_) download_->advance(io_);
        if (download_ && download_->is_complete()) finish_download();
        journals_.advance(io_);
        journals_.log_progress();
        if (waiting_ && submitted_ == known_.epoch + 1 && known_.kind == epoch_kind::regular)
            begin_upload(*std::exchange(waiting_, std::nullopt));
        if (upload_ && upload_->advance(io_) && !awaits_inputs()) {
            upload_.reset();
            report_.share = share_;
            extension_.inputs_to_forget = context_.inputs.to_forget();
            scrubber_.watch(share_);
            measure_repair();
            set(report_.epoch, submitted_);
        }
        io_.send_due();
        presence_.advance();
        if (presence_.is_done()) set(checks_.check, requested_check_);
        if (!download_) scrubber_.advance();
        scrubber_.report_damage();
        set(extension_.has_damage, scrubber_.has_damage());
        return std::exchange(has_news_, false);
    }

private:
    template <class T>
    void set(T& field, T value) {
        has_news_ = std::exchange(field, value) != value || has_news_;
    }

    bool is_reading() const { return download_ || !journals_.is_complete(); }
    void select_share(const head& current) {
        const manifest& all = current.latest();
        for (std::uint32_t group = 0; group < current.owners.size(); ++group) {
            if (current.owners[group] != index_) continue;
            share_.groups[group] = all.groups.empty() ? group_extents() : all.groups.at(group);
            if (!current.has_journals()) continue;
            stored_journal& journal = share_.journals[group];
            if (!all.journals.empty()) journal = all.journals.at(group);
            restore_.journals[group] = {token(), journal.version, journal.begin, journal.end()};
        }
        for (const auto& each : share_.live_bytes())
            share_.objects[each.first] = all.objects.at(each.first);
        for (const auto& [name, stored] : all.inputs)
            if (restore_.first_position.empty()) restore_.first_position = stored.first;
        for (const auto& [name, owner] : current.inputs) {
            if (owner != nobody) restore_.input_owners[name] = owner;
            if (owner != index_) continue;
            assigned_inputs_.insert(name);
            auto& own = share_.inputs[name];
            if (all.inputs.contains(name)) own = all.inputs.at(name);
            restore_.inputs[name] = {own.first, own.second};
            if (current.ties.contains(name)) restore_.input_groups[name] = current.ties.at(name);
        }
    }
    void finish_download() {
        download_.reset();
        summaries_ = restore_.summaries;
        if (context_.fault_of(restore_.summary).empty()) return;
        for (const auto& each : summaries_)
            if (misfit_.empty()) misfit_ = context_.fault_of(each.second);
    }
    std::set<std::uint32_t> damaged_groups() const {
        std::set<std::uint32_t> damaged;
        if (scrubber_.lost().empty()) return damaged;
        manifest::for_each_extent(share_, [&](std::uint32_t group, const extent& each) {
            if (scrubber_.lost().contains(each.object)) damaged.insert(group);
        });
        return damaged;
    }
    void measure_repair() {
        repair_.update(share_, damaged_groups());
        set(checks_.repair_steps, repair_.steps());
    }
    checkpoint_begin begin(epoch_kind kind) {
        const std::set<std::uint32_t> damaged = damaged_groups();
        return {known_.generation, ++polled_begin_, kind, {damaged.begin(), damaged.end()}};
    }
    void check(std::uint64_t epoch, const snapshot& state) const {
        const auto refuse = [&](const std::string& why) {
            throw std::invalid_argument("checkpointer: the snapshot of epoch " +
                                        std::to_string(epoch) + ' ' + why);
        };
        if (epoch <= submitted_) refuse("was submitted before");
        if (!is_delivered_ || epoch != submitted_ + 1 || waiting_ || upload_)
            refuse("comes before that epoch has begun");
        for (const auto* changed : {&state.groups, &state.summaries})
            for (const auto& each : *changed)
                if (!share_.groups.contains(each.first))
                    refuse("has key group " + std::to_string(each.first) +
                           ", which is not this member's");
        for (const auto& each : share_.inputs)
            if (!state.inputs.contains(each.first) && !share_.has_ended(each.first))
                refuse("lacks the input " + each.first);
        for (const auto& each : state.inputs)
            if (!assigned_inputs_.contains(each.first))
                refuse("has the input " + each.first + ", which is not this member's");
        if (const std::string fault = fault_of(state.journals); !fault.empty()) refuse(fault);
    }
    std::string fault_of(const std::map<std::uint32_t, checkpoint_append>& appends) const {
        if (!journals_.is_complete()) return "comes before poll_part has returned all parts";
        if (!appends.empty() && !context_.options.has_journals)
            return "has journals, which need the option has_journals";
        const auto name_of = [](std::uint32_t group) {
            return "the journal of key group " + std::to_string(group);
        };
        for (const auto& each : share_.journals)
            if (!appends.contains(each.first))
                return "lacks " + name_of(each.first) + "; keyed_state::seal returns the journals";
        for (const auto& [group, append] : appends) {
            const auto journal = share_.journals.find(group);
            if (journal == share_.journals.end())
                return "has " + name_of(group) + ", which is not this member's";
            if (append.token != token() || append.previous != journal->second.version)
                return "does not continue " + name_of(group) +
                       "; the state must see each restore, and each of its seals a submit";
            if (append.begin < journal->second.begin || append.begin > journal->second.end())
                return "trims " + name_of(group) + " outside of its former bytes";
        }
        return {};
    }
    void begin_upload(snapshot state) {
        measure_repair();
        for (const auto& [group, value] : state.summaries) summaries_[group] = value;
        std::vector<const summary_bytes*> all;
        for (const auto& each : summaries_) all.push_back(&each.second);
        share_.summary = context_.codec.merge(all);
        const object_name first{known_.generation, submitted_, index_, 0};
        upload_.emplace(share_, scrubber_.lost(), cache_, std::move(state), first,
                        context_.options.object_bytes);
    }

    context& context_;
    std::uint32_t index_;
    object_io io_;
    scrubber scrubber_;
    presence_check presence_;
    repair_meter repair_;
    manifest share_; ///< as restored, or of the last snapshot
    std::map<std::uint32_t, summary_bytes> summaries_;
    std::set<std::string> assigned_inputs_; ///< forgotten ones included
    std::set<std::string> awaited_inputs_;
    std::string misfit_;

    checkpoint_restore<summary_bytes> restore_;
    std::optional<download> download_;
    bool is_delivered_ = false;
    journal_fetch journals_{context_, share_};
    object_cache cache_{context_.options.object_bytes};
    std::optional<snapshot> waiting_;
    std::optional<upload> upload_;

    notice known_;
    std::uint64_t restored_epoch_, submitted_, polled_begin_, polled_commit_; ///< epochs
    report report_;
    message_extension extension_;
    check_state checks_;
    std::uint64_t requested_check_ = 0;
    bool has_news_ = false;
    bool has_failed_ = false;
};

} // namespace joinery::stream::detail::checkpointing
