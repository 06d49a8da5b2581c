// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../archive_request.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "checkpoint_index.hpp"
#include "event_queue.hpp"
#include "shared_progress.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Decides which checkpoints to upload to a job's archive, download from it and erase. Without an
/// archive, every checkpoint counts as stored.
///
/// State      the archive's objects, according to the last listing and the responses since.
/// Invariant  a chain is uploaded image first, and a savepoint after its chains. Only checkpoints
///            before a base are erased; a base never moves back, so a former owner does no harm.
template <class Index = checkpoint_index>
class archiver {
public:
    struct chain_state {
        bool is_stored = false;
        bool is_pending = false; ///< a checkpoint is missing locally, and may be downloaded
        std::string loss = {};   ///< why the archive cannot supply it
    };

    explicit archiver(const worker_options& options) : is_enabled_(options.archive != nullptr) {}

    bool is_enabled() const { return is_enabled_; }
    bool is_busy() const { return in_flight_ != 0; }
    /// Whether it is retrying a request.
    bool is_failing() const {
        return std::ranges::any_of(objects_, [&](const auto& each) {
            const entry& state = each.second;
            return !state.problem.empty() &&
                   (state.in_flight || now_ < state.retry_at + std::chrono::seconds(1));
        });
    }
    /// Whether the archive's first listing has been merged into the progress.
    bool is_listed() const { return !is_enabled_ || is_listed_; }
    bool has(const named_base& base) const {
        return !is_enabled_ || is_complete(with_root({0, base.next}));
    }

    /// Refreshes the listing periodically, and uploads and downloads savepoints.
    void update(const shared_progress& shared, const std::vector<step_key>& savepoints,
                gossip::time_point now) {
        if (!is_enabled_) return;
        now_ = now;
        savepoints_ = savepoints;
        if (!is_listed_ || now >= objects_[{}].retry_at + std::chrono::minutes(10))
            request(kind::list);
        has_unread_savepoints_ = false;
        for (const auto& [object, state] : objects_) {
            if (object.at.offset != 0 || !state.is_complete || state.is_read) continue;
            has_unread_savepoints_ = true;
            request(kind::get, object);
        }
        for (const auto& [name, chosen] : shared.state().bases.entries())
            if (!has(*chosen.value())) upload_savepoint(name, *chosen.value());
    }

    /// Downloads or uploads the next missing checkpoint of the chain that restores `top`. The root
    /// of `top` may be unknown.
    chain_state sync(const Index& index, archive_object top) {
        if (!is_enabled_ || top.at.offset == 0) return {true};
        const track which{top.line, top.partition};
        if (const job_checkpoint* local = index.find(which, top.at.offset); local && !has_root(top))
            top.at.root = local->root();
        if (const auto missing = index.newest_missing(which, with_root(top).at, top.at.offset)) {
            top.at = *missing;
            request(has_root(top) ? kind::get : kind::list, top);
            return {false, objects_[top].loss.empty(), objects_[top].loss};
        }
        for (const job_checkpoint* each : index.chain(which, top.at.offset)) {
            if (is_complete(object_of(*each))) continue;
            if (!objects_[{}].in_flight) request(kind::put, object_of(*each), each->all());
            return {};
        }
        return {true};
    }

    /// Uploads the newest checkpoint up to an offset. Returns the newest fully archived offset.
    std::uint64_t upload(const Index& index, const track& which, std::uint64_t up_to) {
        if (const job_checkpoint* top = index.newest_restorable(which, up_to))
            sync(index, object_of(*top));
        const job_checkpoint* stored = index.newest_restorable(
            which, up_to, [&](const job_checkpoint& each) { return is_complete(object_of(each)); });
        return stored != nullptr ? stored->offset() : 0;
    }

    /// Syncs a partition's base and savepoints, and erases the older objects that they do not need.
    chain_state retain(const Index& index, const archive_object& base) {
        bool may_erase = is_listed_ && !has_unread_savepoints_ && base.at.offset != 0;
        std::set<wire::digest> needed;
        const auto require_chain = [&](const archive_object& top) {
            chain_state found = sync(index, top);
            may_erase = may_erase && found.is_stored;
            for (const job_checkpoint* each : index.chain({top.line, top.partition}, top.at.offset))
                needed.insert(each->root());
            return found;
        };
        const archive_object end{base.partition, base.line, {base.at.offset, {}}};
        if (!is_stored(with_root(end))) request(kind::list); // another owner may have uploaded it
        chain_state found = require_chain(base);
        for (const step_key& each : savepoints_)
            if (each.partition == base.partition) require_chain(object_of(each));
        for (auto at = objects_.lower_bound({base.partition});
             may_erase && at != objects_.end() && at->first < end; ++at) {
            if (at->first.at.offset == 0 || needed.contains(at->first.at.root)) continue;
            request(kind::erase, at->first);
            may_erase = !at->second.in_flight; // one at a time, or uploads would wait
        }
        return found;
    }

    std::vector<archive_request> poll() { return std::exchange(requests_, {}); }
    /// Returns the downloaded checkpoint, if any.
    std::optional<job_checkpoint> on_response(shared_progress& shared, event_queue& events,
                                              archive_request response) {
        std::optional<job_checkpoint> fetched;
        --in_flight_;
        shared.mark_dirty();
        if (response.is_done && response.what == kind::get &&
            !decode_object(shared, response, fetched))
            response = {
                kind::get, response.object, {}, {}, false, true, "an object has another format"};
        entry& state = objects_[response.object];
        state.in_flight = false;
        state.retry_at = now_ + std::chrono::seconds(1);
        state.loss = response.is_lost && response.what == kind::get ? response.problem : "";
        state.is_corrupt = response.is_lost || (state.is_corrupt && !response.is_done);
        const bool is_new = std::exchange(state.problem, response.problem) != response.problem;
        if (!response.problem.empty() && (is_new || now_ >= next_event_)) {
            events.push(worker_event_kind::archive_failed, response.object.partition,
                        response.problem);
            next_event_ = now_ + std::chrono::seconds(10);
        }
        if (!response.is_done) return std::nullopt;
        if (response.what == kind::list) {
            // This matters only if sync has asked for a root.
            state.loss =
                "it is not listed" + (response.problem.empty() ? "" : ": " + response.problem);
            apply_listing(shared, response);
        } else if (response.what == kind::erase) {
            objects_.erase(response.object);
        } else {
            state.is_complete = state.is_read = true;
        }
        return fetched;
    }

private:
    using kind = archive_request::kind;
    struct entry {
        bool is_complete = false;
        bool is_corrupt = false; ///< overrides the listing
        bool is_read = false;
        bool in_flight = false;
        gossip::time_point retry_at{};
        std::string problem; ///< the error of the last response
        std::string loss;
    };

    static archive_object object_of(const step_key& key) {
        return {key.partition, key.line, {key.at.offset, key.root}};
    }
    static archive_object object_of(const job_checkpoint& each) { return object_of(each.key()); }
    static bool has_root(const archive_object& object) { return object.at.root != wire::digest{}; }
    bool is_complete(const archive_object& object) const {
        const auto at = objects_.find(object);
        return at != objects_.end() && at->second.is_complete && !at->second.is_corrupt;
    }
    bool is_stored(const archive_object& top) const {
        return top.at.offset == 0 || is_complete(top);
    }
    // Fills in an unknown root from the complete object at the same offset, if one exists.
    archive_object with_root(const archive_object& partial) const {
        for (auto at = objects_.upper_bound(partial); !has_root(partial) && at != objects_.end();
             ++at) {
            const auto& [p, of, found] = at->first;
            if (archive_object{p, of, {found.offset, {}}} != partial) break;
            if (at->second.is_complete) return at->first;
        }
        return partial;
    }

    void request(kind what, const archive_object& object = {},
                 const job_checkpoint::bytes& bytes = {}) {
        entry& state = objects_[object];
        if (state.in_flight || now_ < state.retry_at) return;
        state.in_flight = true;
        if (what == kind::erase) state.is_complete = false; // also if that fails halfway
        ++in_flight_;
        requests_.push_back({what, object, bytes});
    }

    void upload_savepoint(const std::string& name, const named_base& base) {
        for (const step_key& each : base.begins)
            if (!is_stored(object_of(each))) return request(kind::list); // its owner uploads it
        wire::writer w;
        wire::put(w, name);
        base.write(w);
        const job_checkpoint::bytes bytes = w.take();
        request(kind::put, {0, base.next, {0, wire::content_digest(bytes)}}, bytes);
    }

    // A finite job uploads only stable, emitted checkpoints, so a listing is proof of both.
    void apply_listing(shared_progress& shared, const archive_request& response) {
        is_listed_ = true;
        const std::map<archive_object, bool> listed(response.listed.begin(), response.listed.end());
        std::erase_if(objects_, [&](const auto& each) {
            const auto& [object, state] = each;
            const bool is_idle = !state.in_flight && state.problem.empty() && state.loss.empty();
            return is_idle && object != archive_object{} && !listed.contains(object);
        });
        for (auto& [object, state] : objects_) state.is_complete = false;
        for (const auto& [object, has_all_parts] : listed) {
            objects_[object].is_complete = has_all_parts;
            const track which{object.line, object.partition};
            if (!has_all_parts || is_live(object.line)) continue;
            if (shared.state().stable(which).offset < object.at.offset)
                shared.assign(&progress::certificate, which, object.at);
            if (shared.state().put(which) < object.at.offset)
                shared.assign(&progress::put_out, which, object.at.offset);
        }
    }
    static bool decode_object(shared_progress& shared, archive_request& response,
                              std::optional<job_checkpoint>& fetched) {
        if (response.object.at.offset != 0) {
            fetched = job_checkpoint::read(std::move(response.bytes));
            return fetched.has_value();
        }
        wire::reader r(response.bytes, limits_for(response.bytes));
        std::string name;
        named_base base;
        wire::get(r, name);
        base.read(r);
        if (!r.ok()) return false;
        shared.add(&progress::names, name);
        shared.assign(&progress::bases, name, base);
        return true;
    }

    bool is_enabled_;
    bool is_listed_ = false;
    bool has_unread_savepoints_ = false;
    std::size_t in_flight_ = 0;
    std::map<archive_object, entry> objects_; ///< {} stands for the listing
    std::vector<step_key> savepoints_;
    std::vector<archive_request> requests_;
    gossip::time_point now_{};
    gossip::time_point next_event_{};
};

} // namespace joinery::stream::detail
