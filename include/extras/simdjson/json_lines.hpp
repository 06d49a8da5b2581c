// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/notation.hpp"
#include "../detail/connectors/formats/formatted.hpp"
#include "detail/json_framing.hpp"

#include <memory>
#include <utility>

namespace joinery::extras {

struct json_lines_options {
    stream::time_format time = stream::time_format::usual;
};

/// A live source of JSON objects: one in each line of `logs`, or in each message of another source.
/// Members are fields, nested ones as a.b and a.0; a null is no field. What is not an object has a
/// `problem`. Link with simdjson (joinery::simdjson). See docs/extras/formats.md.
template <class Source>
class json_lines : public detail::formatted<Source> {
public:
    explicit json_lines(Source&& source, const json_lines_options& options = {})
        : detail::formatted<Source>(std::forward<Source>(source),
                                    [options](stream::job_rules rules) {
                                        return std::make_unique<detail::json_framing>(
                                            stream::notation{.time = options.time}, rules);
                                    }) {}
};

template <class Source>
json_lines(Source&&, const json_lines_options& = {}) -> json_lines<Source>;

} // namespace joinery::extras
