(* SPDX-License-Identifier: Apache-2.0 *)
(** The proven definitions as an OCaml module, for replay.ml. *)
From Coq Require Import ExtrOcamlBasic.
Require Import Counters Register OrSet.

Extraction "model.ml"
  g_counter_lattice g_value g_increment
  pn_counter_lattice pn_value pn_increment pn_decrement
  version_vector_lattice vv_increment
  lww_register_lattice assign
  or_set_lattice set_add set_remove set_clear.
