# SPDX-License-Identifier: Apache-2.0
"""Bugs in the codec of brief messages, which the comparison with the general one must find."""

from subject import Edit, UnitTests, instead

BYTES, BRIEF = "wire/detail/brief_bytes", "wire/detail/brief"
COUNTERS, MAPS, CAUSAL = (f"crdt/detail/brief/{name}" for name in ("counters", "maps", "causal"))

BUGS: dict[str, list[Edit]] = {
    "padded_varint": instead(BYTES, "byte == 0", "false"),
    "varint_of_65_bits": instead(BYTES, "byte > 1", "false"),
    "padded_stamp": instead(BYTES, "last == 0", "false"),
    "long_field": instead(BYTES, "value >= 0x80U", "false"),
    "items_unchecked": instead(BRIEF, "allowed.max_items >= max_brief_bytes", "true"),
    "depth_unchecked": instead(BRIEF, "allowed.max_depth >= max_brief_levels", "true"),
    "bytes_unchecked": instead(BRIEF, "bytes <= allowed.max_bytes", "true"),
    "number_too_wide": instead(
        BRIEF, "bits <= (std::numeric_limits<std::make_unsigned_t<T>>::max)()", "true"
    ),
    "wrong_length": instead(BRIEF, "before - in.left() == length", "true"),
    "missing_field": instead(BRIEF, "count == expected", "true"),
    "trailing_bytes": instead(BRIEF, "in.left() == 0", "true"),
    "initialiser_kept": instead(BRIEF, "!brief_form<T>::is_new(value)", "false"),
    "initialiser_kept_in_map": instead(MAPS, "brief_form<L>::is_new(value)", "true"),
    "size_not_counted": [(MAPS, "map.count_live();", "if (!BUG) { @ }")],
    "zero_count": instead(COUNTERS, "(up != 0 || down != 0)", "true"),
    "count_too_large": instead(COUNTERS, "up <= crdt::max_count", "true"),
    "replicas_unordered": instead(CAUSAL, "previous < replica", "true"),
    "interval_too_large": instead(CAUSAL, "more > most", "false"),
    "dot_after_context": instead(CAUSAL, "only.counter <= run.last", "true"),
    "dot_before_context": instead(CAUSAL, "run.first <= only.counter", "true"),
    "chunk_too_large": instead(CAUSAL, "chunk <= crdt::max_count / chunk_size", "true"),
}

SUBJECT = UnitTests("include/{}.hpp", BUGS, "tests/crdt/all_types/brief_codec_test.cpp")
