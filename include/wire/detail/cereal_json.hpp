// SPDX-License-Identifier: Apache-2.0
#pragma once

// <cereal/archives/json.hpp>, although g++ and clang refuse RapidJSON 1.1.0, which Debian's cereal
// uses. Its GenericStringRef<CharType>::operator= assigns to a `const SizeType`. Nothing calls it,
// but both compilers check it without an instantiation, since that type depends on no template
// parameter. So document.h is read with SizeType spelt as the same type that depends on CharType.

#if !defined(RAPIDJSON_DOCUMENT_H_) && !__has_include(<cereal/external/rapidjson/document.h>)

#include <iterator>
#include <limits>
#include <new>
#include <type_traits>
#include <utility>

namespace joinery::wire::detail {
[[noreturn]] inline void rapidjson_failed(const char* what);
} // namespace joinery::wire::detail

// What cereal sets before it includes RapidJSON.
#ifndef RAPIDJSON_ASSERT_THROWS
#define RAPIDJSON_ASSERT_THROWS
#endif
#ifndef RAPIDJSON_ASSERT
#define RAPIDJSON_ASSERT(x)                                                                        \
    if (!(x)) {                                                                                    \
        ::joinery::wire::detail::rapidjson_failed("rapidjson internal assertion failure: " #x);    \
    }
#endif
#ifndef RAPIDJSON_WRITE_DEFAULT_FLAGS
#define RAPIDJSON_WRITE_DEFAULT_FLAGS kWriteNanAndInfFlag
#endif
#ifndef RAPIDJSON_PARSE_DEFAULT_FLAGS
#define RAPIDJSON_PARSE_DEFAULT_FLAGS (kParseFullPrecisionFlag | kParseNanAndInfFlag)
#endif

// What document.h includes must not see the macro.
#include <rapidjson/encodedstream.h>
#include <rapidjson/internal/meta.h>
#include <rapidjson/internal/strfunc.h>
#include <rapidjson/memorystream.h>
#include <rapidjson/reader.h>

RAPIDJSON_NAMESPACE_BEGIN
using CharType = char; // outside of the templates that have a parameter of this name
template <class T>
using joinery_size_type = std::conditional_t<std::is_void_v<T>, T, SizeType>;
RAPIDJSON_NAMESPACE_END

#define SizeType joinery_size_type<CharType> // NOLINT(readability-identifier-naming)
#include <rapidjson/document.h>
#undef SizeType

#include <cereal/archives/json.hpp>

inline void joinery::wire::detail::rapidjson_failed(const char* what) {
    throw cereal::RapidJSONException(what);
}

#else
#include <cereal/archives/json.hpp>
#endif
