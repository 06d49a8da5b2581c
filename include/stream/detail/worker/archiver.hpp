// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../archive_request.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "cut_shelf.hpp"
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

/// Decides what goes to a job's archive, what comes from it and what is erased there. Without an
/// archive everything counts as stored.
///
/// State      the objects that the archive may have, from its last listing and the answers since.
/// Invariant  a chain is uploaded from its image on, and a named base after its chains. Only what
///            lies before a base is erased; bases never go back, so a former owner does no harm.
template <class Shelf = cut_shelf>
class archiver {
public:
    struct chain_state {
        bool is_stored = false;
        bool is_coming = false; ///< the shelf lacks some of it, and the archive may have that
        std::string loss = {};  ///< why the archive has not
    };

    explicit archiver(const worker_options& options) : is_on_(options.archive != nullptr) {}

    bool is_on() const { return is_on_; }
    bool is_busy() const { return open_ != 0; }
    /// Whether it is retrying a request.
    bool is_failing() const {
        return std::ranges::any_of(objects_, [&](const auto& each) {
            const entry& its = each.second;
            return !its.problem.empty() &&
                   (its.is_open || now_ < its.retry + std::chrono::seconds(1));
        });
    }
    /// Whether the progress has what the archive knows of the job.
    bool is_known() const { return !is_on_ || is_listed_; }
    bool has(const named_base& base) const { return !is_on_ || is_whole(rooted({0, base.next})); }

    /// Lists the archive now and then, and exchanges named bases. `named`: see bases::needed.
    void look(const shared_progress& shared, const std::vector<step_key>& named,
              gossip::time_point now) {
        if (!is_on_) return;
        now_ = now;
        named_ = named;
        if (!is_listed_ || now >= objects_[{}].retry + std::chrono::minutes(10)) ask(kind::list);
        lacks_names_ = false;
        for (const auto& [object, its] : objects_) {
            if (object.at.offset != 0 || !its.is_whole || its.is_read) continue;
            lacks_names_ = true;
            ask(kind::get, object);
        }
        for (const auto& [name, chosen] : shared.state().bases.entries())
            if (!has(*chosen.value())) put_name(name, *chosen.value());
    }

    /// Gets the shelf and the archive what they lack of the chain that restores `top`, whose root
    /// may be unknown.
    chain_state sync(const Shelf& shelf, archive_object top) {
        if (!is_on_ || top.at.offset == 0) return {true};
        const track which{top.line, top.partition};
        if (const cut* here = shelf.find(which, top.at.offset); here && !has_root(top))
            top.at.root = here->root();
        if (const auto lacks = shelf.lacking(which, rooted(top).at, top.at.offset)) {
            top.at = *lacks;
            ask(has_root(top) ? kind::get : kind::list, top);
            return {false, objects_[top].loss.empty(), objects_[top].loss};
        }
        for (const cut* each : shelf.chain(which, top.at.offset)) {
            if (is_whole(object_of(*each))) continue;
            if (!objects_[{}].is_open) ask(kind::put, object_of(*each), each->all());
            return {};
        }
        return {true};
    }

    /// Uploads the newest cut up to an offset. Returns the newest one whose chain is stored.
    std::uint64_t upload(const Shelf& shelf, const track& which, std::uint64_t up_to) {
        if (const cut* top = shelf.newest_whole(which, up_to)) sync(shelf, object_of(*top));
        const cut* stored = shelf.newest_whole(
            which, up_to, [&](const cut& each) { return is_whole(object_of(each)); });
        return stored != nullptr ? stored->offset() : 0;
    }

    /// Syncs the base of a partition and its named ones, and erases what none of them needs.
    chain_state keep(const Shelf& shelf, const archive_object& base) {
        bool may_erase = is_listed_ && !lacks_names_ && base.at.offset != 0;
        std::set<wire::digest> needed;
        const auto need = [&](const archive_object& top) {
            chain_state found = sync(shelf, top);
            may_erase = may_erase && found.is_stored;
            for (const cut* each : shelf.chain({top.line, top.partition}, top.at.offset))
                needed.insert(each->root());
            return found;
        };
        const archive_object end{base.partition, base.line, {base.at.offset, {}}};
        if (!is_stored(rooted(end))) ask(kind::list); // another owner may have uploaded it
        chain_state found = need(base);
        for (const step_key& each : named_)
            if (each.partition == base.partition) need(object_of(each));
        for (auto at = objects_.lower_bound({base.partition});
             may_erase && at != objects_.end() && at->first < end; ++at) {
            if (at->first.at.offset == 0 || needed.contains(at->first.at.root)) continue;
            ask(kind::erase, at->first);
            may_erase = !at->second.is_open; // one at a time, or uploads would wait
        }
        return found;
    }

    std::vector<archive_request> poll() { return std::exchange(requests_, {}); }
    /// Returns the checkpoint that the answer has brought, if any.
    std::optional<cut> answered(shared_progress& shared, event_queue& events,
                                archive_request answer) {
        std::optional<cut> fetched;
        --open_;
        shared.mark_dirty();
        if (answer.is_done && answer.what == kind::get && !take_object(shared, answer, fetched))
            answer = {
                kind::get, answer.object, {}, {}, false, true, "an object has another format"};
        entry& its = objects_[answer.object];
        its.is_open = false;
        its.retry = now_ + std::chrono::seconds(1);
        its.loss = answer.is_lost && answer.what == kind::get ? answer.problem : "";
        its.is_bad = answer.is_lost || (its.is_bad && !answer.is_done);
        const bool is_new = std::exchange(its.problem, answer.problem) != answer.problem;
        if (!answer.problem.empty() && (is_new || now_ >= next_event_)) {
            events.push(worker_event_kind::archive_failed, answer.object.partition, answer.problem);
            next_event_ = now_ + std::chrono::seconds(10);
        }
        if (!answer.is_done) return std::nullopt;
        if (answer.what == kind::list) {
            // This matters only if sync has asked for a root.
            its.loss = "it is not listed" + (answer.problem.empty() ? "" : ": " + answer.problem);
            take_listing(shared, answer);
        } else if (answer.what == kind::erase) {
            objects_.erase(answer.object);
        } else {
            its.is_whole = its.is_read = true;
        }
        return fetched;
    }

private:
    using kind = archive_request::kind;
    struct entry {
        bool is_whole = false;
        bool is_bad = false; ///< whatever a listing says
        bool is_read = false;
        bool is_open = false;
        gossip::time_point retry{};
        std::string problem; ///< of the last answer
        std::string loss;
    };

    static archive_object object_of(const step_key& key) {
        return {key.partition, key.line, {key.at.offset, key.root}};
    }
    static archive_object object_of(const cut& each) { return object_of(each.key()); }
    static bool has_root(const archive_object& object) { return object.at.root != wire::digest{}; }
    bool is_whole(const archive_object& object) const {
        const auto at = objects_.find(object);
        return at != objects_.end() && at->second.is_whole && !at->second.is_bad;
    }
    bool is_stored(const archive_object& top) const { return top.at.offset == 0 || is_whole(top); }
    // The complete object at a place, if its root is unknown and there is one.
    archive_object rooted(const archive_object& place) const {
        for (auto at = objects_.upper_bound(place); !has_root(place) && at != objects_.end();
             ++at) {
            const auto& [p, of, found] = at->first;
            if (archive_object{p, of, {found.offset, {}}} != place) break;
            if (at->second.is_whole) return at->first;
        }
        return place;
    }

    void ask(kind what, const archive_object& object = {}, const cut::bytes& bytes = {}) {
        entry& its = objects_[object];
        if (its.is_open || now_ < its.retry) return;
        its.is_open = true;
        if (what == kind::erase) its.is_whole = false; // also if that fails halfway
        ++open_;
        requests_.push_back({what, object, bytes});
    }

    void put_name(const std::string& name, const named_base& base) {
        for (const step_key& each : base.begins)
            if (!is_stored(object_of(each))) return ask(kind::list); // its owner uploads it
        wire::writer w;
        wire::put(w, name);
        base.write(w);
        const cut::bytes bytes = w.take();
        ask(kind::put, {0, base.next, {0, wire::content_digest(bytes)}}, bytes);
    }

    // A job that is not live uploads only what is stable and in the sink.
    void take_listing(shared_progress& shared, const archive_request& answer) {
        is_listed_ = true;
        const std::map<archive_object, bool> listed(answer.listed.begin(), answer.listed.end());
        std::erase_if(objects_, [&](const auto& each) {
            const auto& [object, its] = each;
            const bool is_idle = !its.is_open && its.problem.empty() && its.loss.empty();
            return is_idle && object != archive_object{} && !listed.contains(object);
        });
        for (auto& [object, its] : objects_) its.is_whole = false;
        for (const auto& [object, is_complete] : listed) {
            objects_[object].is_whole = is_complete;
            const track which{object.line, object.partition};
            if (!is_complete || is_live(object.line)) continue;
            if (shared.state().stable(which).offset < object.at.offset)
                shared.assign(&progress::certificate, which, object.at);
            if (shared.state().put(which) < object.at.offset)
                shared.assign(&progress::put_out, which, object.at.offset);
        }
    }
    static bool take_object(shared_progress& shared, archive_request& answer,
                            std::optional<cut>& fetched) {
        if (answer.object.at.offset != 0) {
            fetched = cut::read(std::move(answer.bytes));
            return fetched.has_value();
        }
        wire::reader r(answer.bytes, limits_for(answer.bytes));
        std::string name;
        named_base base;
        wire::get(r, name);
        base.read(r);
        if (!r.ok()) return false;
        shared.add(&progress::names, name);
        shared.assign(&progress::bases, name, base);
        return true;
    }

    bool is_on_;
    bool is_listed_ = false;
    bool lacks_names_ = false;
    std::size_t open_ = 0;
    std::map<archive_object, entry> objects_; ///< {} stands for the listing
    std::vector<step_key> named_;
    std::vector<archive_request> requests_;
    gossip::time_point now_{};
    gossip::time_point next_event_{};
};

} // namespace joinery::stream::detail
