# SPDX-License-Identifier: Apache-2.0
"""Bugs in the handover of replica ids: rules G1 to G6, and G9."""

from subject import Edit, UnitTests, before, instead, unless

CORE, SPARES, STATE = "replica_core.ipp", "spares.hpp", "replica_state.hpp"
PACK = "return this->local.state().encode_completed(part);"
ATTEND = "all.attend(engine_.parts, ticks);"


def shared(declaration: str) -> list[Edit]:
    """A variable of all replicas, which stands for a record or a message that does not exist."""
    return [(CORE, "rules rules_;", f"@ static inline {declaration};")]


BUGS = {
    "no_estate": before(STATE, PACK, "part.state = {};"),
    "estate_without_removed": before(
        STATE,
        PACK,
        "std::vector<crdt::entry_id> live;"
        "crdt::for_each_entry(part, [&](auto each, const auto&) { live.push_back(each); });"
        "part = crdt::fragment(part, crdt::id_set(live));",
    ),
    "estate_of_one_life": before(
        STATE,
        PACK,
        "static std::map<crdt::replica_id, State> earlier;"
        "part.state = crdt::difference(part.state, std::exchange(earlier[id], part.state));",
    ),
    "writes_after_packing": [(CORE, "id = *home_id_; number = 0;", "if (!BUG) { @ }")],
    "id_on_disk": instead(CORE, "home_id_.value_or(id)", "id"),
    "gives_home_id": before(CORE, "if (home_id_) {", "if (!home_id_) home_id_ = id;"),
    "spares_on_disk": [
        *shared("std::map<crdt::replica_id, std::vector<std::vector<std::byte>>> saved"),
        *before(CORE, ATTEND, "if (all.size() != 0) saved[on_disk().id] = all.parcels_;"),
        (
            CORE,
            "home_id_ && !was_caught_up_);",
            "@ if (BUG && spares_) spares_->parcels_ = saved[id];",
        ),
    ],
    "keeps_until_acknowledged": [
        *before(SPARES, "channels_.send(to, take());", "parcels_.push_back(parcels_.back());"),
        *before(
            SPARES,
            "return channels_.waiting({to}) == 0;",
            "if (channels_.waiting({to}) == 0 && size() != 0) take();",
        ),
    ],
    "takes_duplicates": before(
        SPARES, "if (event.bytes.size() > 1)", "if (event.bytes.size() > 1) keep(event.bytes);"
    ),
    "takes_in_part": instead(CORE, "merged.partial", "false"),
    "takes_from_the_silent": [
        *shared("std::map<std::string, std::vector<std::byte>> known"),
        *before(
            CORE,
            ATTEND,
            "known[name()] = parcel{id, number, state.held({})}.encoded();"
            "for (auto& each : absent_voters()) if (all.size() == 0) all.keep(known[each]);",
        ),
    ],
    "leaver_drops_spares": before(CORE, "if (home_id_) {", "spares_->drop_all();"),
    "leaver_does_not_wait": unless(SPARES, "unacknowledged_.insert(to.value);"),
    "takes_outdated": instead(CORE, "state.numbers().get(found->id) != found->number", "false"),
    "takes_exhausted": instead(CORE, "found->number >= least_mark", "false"),
    "parcel_before_disk": unless(CORE, "packed_entry_ = own_entry_;"),
    "ready_before_inheriting": instead(CORE, "spares_ && spares_->seeks()", "false"),
    "removal_outlasts_return": instead("electorate.hpp", "numbers.get(id) + 1", "1"),
    "offers_to_all": instead("../membership/members.hpp", "said.handover", "said.handover | 8"),
}

SUBJECT = UnitTests(
    "include/gossip/detail/durable/{}",
    BUGS,
    "tests/gossip/durable/handover_test.cpp",
    ["-DJOINERY_CASES_DIVISOR=100", "-fno-access-control"],
)
