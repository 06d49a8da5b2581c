// SPDX-License-Identifier: Apache-2.0
#pragma once

// How a job gains the features of its workers' options, and which workers it refuses.

#include "context.hpp"

#include <set>
#include <string>

namespace joinery::stream::detail::checkpointing {

inline std::set<std::string> features_of(const checkpointer_options& options) {
    std::set<std::string> features;
    if (options.has_journals) features.insert(journals_feature);
    if (!options.tied_inputs.empty()) features.insert(ties_feature);
    return features;
}

/// Only a new generation gains features, since all its members must have them.
inline void adopt_features(const context& worker, head& next) {
    if (!next.has_ties()) worker.inputs.tie_all(next);
    next.features.merge(features_of(worker.options));
}

/// Why the worker does not fit the job; empty if it does. One with further features may stand by,
/// and adopts them when it takes the job over.
inline std::string feature_misfit(const context& worker, const head& current, crdt::replica_id id) {
    const std::set<std::string> own = features_of(worker.options);
    for (const std::string& each : current.features)
        if (!own.contains(each)) return "it needs the option " + each;
    for (const std::string& each : own)
        if (!current.features.contains(each) && current.is_member(id))
            return "it runs without the option " + each + "; to adopt that, stop all workers first";
    return current.has_ties() ? worker.inputs.other_tie(current) : std::string();
}

inline std::string new_inputs_text(const context& worker) {
    return listed({worker.inputs.to_add().begin(), worker.inputs.to_add().end()});
}

/// As feature_misfit, for all that a worker must have in common with its job.
inline std::string job_misfit(const context& worker, const head& current, crdt::replica_id id) {
    if (current.owners.size() != worker.options.key_groups)
        return "it began with " + std::to_string(current.owners.size()) + " key groups, not " +
               std::to_string(worker.options.key_groups) + ", and that number cannot change";
    if (auto why = feature_misfit(worker, current, id); !why.empty()) return why;
    if (current.is_finished && !worker.inputs.to_add().empty())
        return "it has finished without " + new_inputs_text(worker);
    // During a rollout, a member may lack a field that only other members' groups have.
    const summary_bytes& summary = current.latest().summary;
    const bool may_skip_fields = current.is_member(id) || worker.is_stopping;
    return may_skip_fields && worker.codec.is_readable(summary) ? "" : worker.fault_of(summary);
}

} // namespace joinery::stream::detail::checkpointing
