// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"
#include "../../../wire/schema.hpp"

#include <string_view>

namespace joinery::stream::detail {

/// What a worker announces as gossip::config::state_name, since all jobs gossip the same type.
struct job_name {
    std::string_view own = "struct"; ///< matches any
    std::string_view accepted = {};

    /// Only a struct counts: the name of a library type says nothing about the job.
    template <class Totals>
    static job_name of() {
        job_name made;
        if constexpr (wire::reflected<Totals> && wire::named_schema<Totals>)
            made.own = Totals::schema_name;
        if constexpr (requires { Totals::accepted_schema_name; })
            made.accepted = Totals::accepted_schema_name;
        return made;
    }
};

} // namespace joinery::stream::detail
