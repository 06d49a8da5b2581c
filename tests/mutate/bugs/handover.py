# SPDX-License-Identifier: Apache-2.0
"""Bugs in the handover of replica ids: rules G1 to G6, and G9."""

from subject import Edit, UnitTests, before, instead, unless

CORE, SPARES, STATE = "replica_core.ipp", "spares.hpp", "replica_state.hpp"
HANDOVER, WRITER = "handover.hpp", "replica_writer.hpp"
PARCEL = "parcel.hpp"
PACK = "if (known == nullptr) return this->local.encode(whole);"
ATTEND = "if (handover_) handover_->attend(with(state), ticks);"


def shared(declaration: str) -> list[Edit]:
    """A variable of all replicas, which stands for a record or a message that does not exist."""
    return [(CORE, "ticket latest_;", f"@ static inline {declaration};")]


BUGS = {
    "no_estate": before(STATE, PACK, "whole.state = {};"),
    "estate_without_removed": before(
        STATE,
        PACK,
        "std::vector<crdt::entry_id> live;"
        "crdt::for_each_entry(whole, [&](auto each, const auto&) { live.push_back(each); });"
        "whole = crdt::fragment(whole, crdt::id_set(live));",
    ),
    "estate_of_one_life": before(
        STATE,
        PACK,
        "static std::map<crdt::replica_id, State> earlier;"
        "whole.state = crdt::difference(whole.state, std::exchange(earlier[id], whole.state));",
    ),
    "writes_after_packing": [
        (HANDOVER, "writer.id = *writer.home_id; writer.number = 0;", "if (!BUG) { @ }")
    ],
    "id_on_disk": instead(WRITER, "home_id.value_or(id)", "id"),
    "gives_home_id": before(
        HANDOVER, "if (writer.home_id) {", "if (!writer.home_id) writer.home_id = writer.id;"
    ),
    "spares_on_disk": [
        *shared("std::map<crdt::replica_id, std::vector<std::vector<std::byte>>> saved"),
        *before(
            CORE,
            ATTEND,
            "if (handover_ && handover_->spares_.size() != 0)"
            "saved[writer_.on_disk().id] = handover_->spares_.parcels_;",
        ),
        (
            CORE,
            "writer_.home_id && !was_caught_up_);",
            "@ if (BUG && handover_) handover_->spares_.parcels_ = saved[writer_.id];",
        ),
    ],
    "keeps_until_acknowledged": [
        *before(SPARES, "auto encoded = take();", "parcels_.push_back(parcels_.back());"),
        *before(
            SPARES,
            "return channels_.waiting({to}) == 0;",
            "if (channels_.waiting({to}) == 0 && size() != 0) take();",
        ),
    ],
    "takes_duplicates": before(
        SPARES, "if (event.bytes.size() > 1)", "if (event.bytes.size() > 1) keep(event.bytes);"
    ),
    "ignores_guard": instead(HANDOVER, "its->waits_for_guard(with.state)", "false"),
    "takes_in_part": instead(PARCEL, "merged.partial", "false"),
    "takes_from_the_silent": [
        *shared("std::map<std::string, std::vector<std::byte>> known"),
        *before(
            CORE,
            ATTEND,
            "known[name()] = parcel{writer_.id, writer_.number, state.held({})}.encoded();"
            "for (auto& each : absent_voters())"
            "if (handover_ && handover_->spares_.size() == 0) handover_->spares_.keep(known[each]);",
        ),
    ],
    "leaver_drops_spares": before(HANDOVER, "if (writer.home_id) {", "spares_.drop_all();"),
    "leaver_does_not_wait": unless(SPARES, "unacknowledged_.insert(to.value);"),
    "takes_outdated": instead(PARCEL, "state.numbers().get(id) == number", "true"),
    "reduced_without_entries": unless(STATE, "ids.push_back(entry);"),
    "reduced_without_removed": instead(STATE, "own.back() != known->back()", "false"),
    "never_reduces": instead(SPARES, "taker->schema != core.peers.members.self.schema", "true"),
    "takes_exhausted": instead(HANDOVER, "found->number >= least_mark", "false"),
    "parcel_before_disk": unless(HANDOVER, "packed_entry_ = writer.own_entry;"),
    "ready_before_inheriting": instead(CORE, "handover_ && handover_->seeks()", "false"),
    "removal_outlasts_return": instead("electorate.hpp", "numbers.get(id) + 1", "1"),
    "offers_to_all": instead("../membership/members.hpp", "said.handover", "said.handover | 8"),
}

SUBJECT = UnitTests(
    "include/gossip/detail/durable/{}",
    BUGS,
    "tests/gossip/durable/handover_test.cpp",
    ["-DJOINERY_CASES_DIVISOR=100", "-fno-access-control"],
)
