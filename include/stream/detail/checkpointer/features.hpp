// SPDX-License-Identifier: Apache-2.0
#pragma once

// How a job gains the features of its workers' options, and which workers it refuses for them.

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

} // namespace joinery::stream::detail::checkpointing
