(* SPDX-License-Identifier: Apache-2.0 *)
(** g_counter, pn_counter and version_vector: maps from replica ids to counts. *)
From Coq Require Import BinInt.
Require Import Lattice.

Fixpoint sum {A} (count : A -> nat) slots :=
  match slots with [] => 0 | slot :: rest => count slot + sum count rest end.

(** If a delta raises one slot by n, it raises the sum by n. *)
Lemma sum_raised {A} `{Semilattice A} n count slots id slot :
  count bottom = 0 ->
  count (join (get slots id) slot) = count (get slots id) + n ->
  sum count (join slots (singleton id slot)) = sum count slots + n.
Proof.
  intros zero. revert slots. induction id as [| id IH]; intros [| first rest] raised.
  - cbn in *. rewrite bottom_left in raised. lia.
  - destruct rest; cbn in *; lia.
  - specialize (IH bottom). rewrite get_bottom in IH. cbn in *. lia.
  - specialize (IH rest raised). cbn in *. rewrite bottom_right. lia.
Qed.

(** * g_counter *)

Definition g_counter := list nat.
Definition g_counter_lattice : Semilattice g_counter := map_lattice.

Definition g_value (c : g_counter) := sum (fun count => count) c.

Definition g_increment (c : g_counter) self amount : g_counter :=
  if amount =? 0 then bottom else singleton self (get c self + amount).

Theorem g_increment_adds c self amount :
  g_value (join c (g_increment c self amount)) = g_value c + amount.
Proof.
  unfold g_increment. destruct (Nat.eqb_spec amount 0).
  - rewrite bottom_right. lia.
  - apply sum_raised; simpl; lia.
Qed.

(** * pn_counter: each replica's increments and decrements *)

Definition pn_counter := list (nat * nat).
Definition pn_counter_lattice : Semilattice pn_counter := map_lattice.

Definition pn_value (c : pn_counter) := (Z.of_nat (sum fst c) - Z.of_nat (sum snd c))%Z.

Definition pn_increment (c : pn_counter) self amount : pn_counter :=
  if amount =? 0 then bottom else singleton self (fst (get c self) + amount, 0).

Definition pn_decrement (c : pn_counter) self amount : pn_counter :=
  if amount =? 0 then bottom else singleton self (0, snd (get c self) + amount).

Theorem pn_increment_adds c self amount :
  pn_value (join c (pn_increment c self amount)) = (pn_value c + Z.of_nat amount)%Z.
Proof.
  unfold pn_increment, pn_value, pn_counter. destruct (Nat.eqb_spec amount 0).
  - rewrite bottom_right. lia.
  - rewrite (sum_raised amount fst), (sum_raised 0 snd); simpl; lia.
Qed.

Theorem pn_decrement_subtracts c self amount :
  pn_value (join c (pn_decrement c self amount)) = (pn_value c - Z.of_nat amount)%Z.
Proof.
  unfold pn_decrement, pn_value, pn_counter. destruct (Nat.eqb_spec amount 0).
  - rewrite bottom_right. lia.
  - rewrite (sum_raised 0 fst), (sum_raised amount snd); simpl; lia.
Qed.

(** * version_vector *)

Definition version_vector := list nat.
Definition version_vector_lattice : Semilattice version_vector := map_lattice.

Definition vv_increment (v : version_vector) self : version_vector :=
  singleton self (get v self + 1).

Theorem vv_increment_ticks (v : version_vector) self id :
  get (join v (vv_increment v self)) id = get v id + if id =? self then 1 else 0.
Proof.
  unfold vv_increment, version_vector. rewrite get_join, get_singleton.
  destruct (Nat.eqb_spec id self); subst; simpl; lia.
Qed.
