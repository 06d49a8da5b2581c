(* SPDX-License-Identifier: Apache-2.0 *)
(** lww_register: the greatest (stamp, writer, value). Stamps need not be unique. *)
From Coq Require Import ZifyBool.
Require Import Lattice.

Inductive lww_register := Unwritten | Written (stamp writer value : nat).

Definition older a b :=
  match a, b with
  | _, Unwritten => false
  | Unwritten, _ => true
  | Written s w v, Written s' w' v' =>
      (s <? s') || (s =? s') && ((w <? w') || (w =? w') && (v <? v'))
  end.

Lemma older_asymmetric a b : older a b = true -> older b a = false.
Proof. destruct a, b; simpl; lia. Qed.

Lemma older_total a b : older a b = false -> older b a = false -> a = b.
Proof. destruct a, b; simpl; intros; try easy. f_equal; lia. Qed.

(** Both [older] and its negation are transitive. *)
Lemma older_transitive {a b c is} : older a b = is -> older b c = is -> older a c = is.
Proof. destruct a, b, c, is; simpl; lia. Qed.

#[export, refine] Instance lww_register_lattice : Semilattice lww_register :=
  { bottom := Unwritten; join a b := if older a b then b else a }.
Proof.
  - intros a b. destruct (older a b) eqn:ab.
    + now rewrite older_asymmetric.
    + destruct (older b a) eqn:ba; auto using older_total.
  - intros a b c. destruct (older a b) eqn:ab, (older b c) eqn:bc; rewrite ?ab; trivial.
    all: now rewrite (older_transitive ab bc).
  - intros a. now destruct (older a a).
  - now intros [].
Defined.

Definition assign self stamp value := Written stamp self value.

Theorem last_writer_wins s w v self stamp value :
  s < stamp -> join (Written s w v) (assign self stamp value) = Written stamp self value.
Proof. intros later%Nat.ltb_lt. simpl. now rewrite later. Qed.
