// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "download.hpp"
#include "messages.hpp"
#include "upload.hpp"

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
/// Invariant  a share is reported only when its objects are stored. An upload begins only when the
///            epoch before is committed, so unchanged groups name objects that the head keeps.
class member {
public:
    using event = checkpoint_event<summary_bytes>;
    using snapshot = checkpoint_snapshot<summary_bytes>;

    member(context& shared, const head& at, std::uint32_t index)
        : with_(shared),
          index_(index),
          io_(shared, at),
          known_(notice::of(at)),
          submitted_(at.epoch),
          told_begin_(at.epoch),
          told_commit_(at.epoch) {
        report_.generation = restore_.generation = at.generation;
        restore_.epoch = at.epoch;
        restore_.self = index;
        restore_.owners = at.owners;
        restore_.watermark = known_.watermark;
        restore_.summary = known_.summary;
        for (const member_record& each : at.members)
            restore_.members.push_back({each.name, each.metadata});
        take_share(at);
        download_.emplace(share_, restore_);
    }
    member(const member&) = delete;
    member& operator=(const member&) = delete;

    const notice& known() const { return known_; }
    const report& reported() const { return report_; }
    bool has_failed() const { return has_failed_; }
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
        if (told_begin_ < known_.epoch && !has_failed_)
            return begin(told_begin_ + 1 == known_.epoch ? known_.kind : epoch_kind::regular);
        if (std::exchange(told_commit_, known_.epoch) < known_.epoch)
            return checkpoint_committed<summary_bytes>{known_.generation, known_.epoch, known_.kind,
                                                       known_.watermark, known_.summary};
        if (told_begin_ == known_.epoch && known_.next && !has_failed_) return begin(*known_.next);
        return std::nullopt;
    }
    bool can_poll() const {
        if (!report_.has_restored) return !download_ && !is_delivered_;
        const std::uint64_t begun = known_.epoch + (known_.next ? 1 : 0);
        return told_commit_ < known_.epoch || (told_begin_ < begun && !has_failed_);
    }
    void confirm_restore() { set(report_.has_restored, is_delivered_); }
    void confirm_commit(std::uint64_t epoch) {
        if (known_.kind != epoch_kind::regular && epoch == known_.epoch && epoch == told_commit_)
            set(report_.has_confirmed_last, true);
    }
    void request_epoch() { set(report_.wanted, (std::max)(told_begin_, submitted_) + 1); }
    void stop() { set(report_.is_stopping, true); }
    void fail() { has_failed_ = true; }
    bool submit(std::uint64_t epoch, snapshot state) {
        if (has_failed_) return false;
        check(epoch, state);
        submitted_ = epoch;
        waiting_ = std::move(state);
        return true;
    }

    // The others, and the store
    void learn(notice news) {
        const bool is_newer = news.epoch > known_.epoch;
        if (is_newer && news.epoch == report_.epoch && with_.fault_of(news.summary).empty())
            known_ = std::move(news);
        else if (news.epoch == known_.epoch && !known_.next)
            known_.next = news.next;
    }
    void answered(request done) {
        const auto object = io_.answered(std::move(done));
        if (object && download_) download_->take(*object);
        if (object && upload_) upload_->take(*object);
    }
    /// Returns whether reported() has changed.
    bool advance() {
        if (download_) download_->advance(io_);
        if (download_ && download_->is_complete()) {
            download_.reset();
            summaries_ = restore_.summaries;
        }
        if (waiting_ && submitted_ == known_.epoch + 1 && known_.kind == epoch_kind::regular)
            begin_upload(*std::exchange(waiting_, std::nullopt));
        if (upload_ && upload_->advance(io_)) {
            upload_.reset();
            report_.share = share_;
            set(report_.epoch, submitted_);
        }
        io_.send_due();
        if (!download_ && lost_.empty()) with_.resolve("object_damaged");
        return std::exchange(has_news_, false);
    }

private:
    template <class T>
    void set(T& field, T value) {
        has_news_ = std::exchange(field, value) != value || has_news_;
    }

    void take_share(const head& at) {
        const manifest& all = at.latest();
        for (std::uint32_t group = 0; group < at.owners.size(); ++group)
            if (at.owners[group] == index_)
                share_.groups[group] = all.groups.empty() ? group_extents() : all.groups.at(group);
        for (const auto& each : share_.live_bytes())
            share_.objects[each.first] = all.objects.at(each.first);
        for (const auto& [name, owner] : at.inputs) {
            if (owner != nobody) restore_.input_owners[name] = owner;
            if (owner != index_) continue;
            auto& own = share_.inputs[name];
            if (all.inputs.contains(name)) own = all.inputs.at(name);
            restore_.inputs[name] = {own.first, own.second};
        }
    }
    checkpoint_begin begin(epoch_kind kind) {
        std::set<std::uint32_t> damaged;
        manifest::for_each_extent(share_, [&](std::uint32_t group, const extent& each) {
            if (lost_.contains(each.object)) damaged.insert(group);
        });
        return {known_.generation, ++told_begin_, kind, {damaged.begin(), damaged.end()}};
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
            if (!state.inputs.contains(each.first)) refuse("lacks the input " + each.first);
        for (const auto& each : state.inputs)
            if (!share_.inputs.contains(each.first))
                refuse("has the input " + each.first + ", which is not this member's");
    }
    void begin_upload(snapshot state) {
        for (const auto& [group, value] : state.summaries) summaries_[group] = value;
        std::vector<const summary_bytes*> all;
        for (const auto& each : summaries_) all.push_back(&each.second);
        share_.summary = with_.merge(all);
        const object_name first{known_.generation, submitted_, index_, 0};
        upload_.emplace(share_, lost_, std::move(state), first, with_.options.object_bytes);
    }

    context& with_;
    std::uint32_t index_;
    object_io io_;
    manifest share_; ///< as restored, or of the last snapshot
    std::map<std::uint32_t, summary_bytes> summaries_;
    std::set<object_name> lost_;

    checkpoint_restore<summary_bytes> restore_;
    std::optional<download> download_;
    bool is_delivered_ = false;
    std::optional<snapshot> waiting_;
    std::optional<upload> upload_;

    notice known_;
    std::uint64_t submitted_, told_begin_, told_commit_; ///< epochs
    report report_;
    bool has_news_ = false;
    bool has_failed_ = false;
};

} // namespace joinery::stream::detail::checkpointing
