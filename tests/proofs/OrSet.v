(* SPDX-License-Identifier: Apache-2.0 *)
(** or_set: what a replica knows about each dot.

    The header keeps the live dots and a causal context that contains them. That leaves three cases
    for a dot: outside the context, live, or in the context but not live. *)
Require Import Lattice.

Inductive status := Unseen | Live (element : nat) | Removed.

(** A dot stays live if both sides hold it, or one does and the other has not seen it. If it was
    used for two elements, the greater one wins. *)
Definition join_status a b :=
  match a, b with
  | Unseen, other | other, Unseen => other
  | Live x, Live y => Live (Nat.max x y)
  | _, _ => Removed
  end.

#[export, refine] Instance status_lattice : Semilattice status :=
  { bottom := Unseen; join := join_status }.
Proof. all: intros; destruct_all status; simpl; trivial; f_equal; lia. Defined.

(** A map from replica id and counter to status. Counters start at 0, in the header at 1. *)
Notation or_set := (list (list status)).
Definition or_set_lattice : Semilattice or_set := map_lattice.

Definition dot (s : or_set) id n := get (get s id) n.
Definition contains s x := exists id n, dot s id n = Live x.

(** The counter after the last one seen. Gaps are not filled. *)
Fixpoint next (dots : list status) :=
  match dots with
  | [] => 0
  | first :: rest => match first, next rest with Unseen, 0 => 0 | _, n => S n end
  end.

(** * The mutators' deltas *)

Definition cancel (matches : nat -> bool) d :=
  match d with Live x => if matches x then Removed else Unseen | _ => Unseen end.

Definition remove_if matches (s : or_set) := map (map (cancel matches)) s.

Definition set_remove s x := remove_if (Nat.eqb x) s.
Definition set_clear s := remove_if (fun _ => true) s.
Definition set_add s self x :=
  join (set_remove s x) (singleton self (singleton (next (get s self)) (Live x))).

(** * Their effect on one dot *)

Lemma dot_join a b id n : dot (join a b) id n = join (dot a id n) (dot b id n).
Proof. unfold dot. now rewrite !get_join. Qed.

Lemma dot_remove_if matches s id n : dot (remove_if matches s) id n = cancel matches (dot s id n).
Proof. unfold dot, remove_if. now rewrite !get_map. Qed.

Lemma next_unseen s id : dot s id (next (get s id)) = Unseen.
Proof.
  unfold dot. induction (get s id) as [| first rest IH]; trivial.
  simpl. now destruct first, (next rest).
Qed.

Lemma dot_add s self x id n :
  dot (set_add s self x) id n =
    if (id =? self) && (n =? next (get s self)) then Live x else cancel (Nat.eqb x) (dot s id n).
Proof.
  unfold set_add, set_remove. rewrite dot_join, dot_remove_if.
  unfold dot at 2. rewrite get_singleton. destruct (Nat.eqb_spec id self) as [-> |].
  - rewrite get_singleton. destruct (Nat.eqb_spec n (next (get s self))) as [-> |].
    + now rewrite next_unseen.
    + apply bottom_right.
  - rewrite get_bottom. apply bottom_right.
Qed.

Lemma stays_live matches d y :
  join d (cancel matches d) = Live y <-> d = Live y /\ matches y = false.
Proof.
  destruct d as [| x |]; simpl; try destruct (matches x) eqn:?; intuition congruence.
Qed.

(** * Their effect on the set *)

Lemma remove_if_removes matches s y :
  contains (join s (remove_if matches s)) y <-> contains s y /\ matches y = false.
Proof.
  unfold contains. setoid_rewrite dot_join. setoid_rewrite dot_remove_if.
  setoid_rewrite stays_live. firstorder.
Qed.

Theorem remove_removes s x y : contains (join s (set_remove s x)) y <-> contains s y /\ x <> y.
Proof. rewrite <- Nat.eqb_neq. apply remove_if_removes. Qed.

Theorem clear_empties s y : ~ contains (join s (set_clear s)) y.
Proof. now intros [_ ?]%remove_if_removes. Qed.

(** A state or delta is concurrent with an add by [self] at [s] if it has not seen the add's dot. *)
Definition concurrent s self other := dot other self (next (get s self)) = Unseen.

Theorem add_wins s self x other :
  concurrent s self other -> contains (join other (set_add s self x)) x.
Proof.
  intros unseen. exists self, (next (get s self)).
  now rewrite dot_join, dot_add, unseen, !Nat.eqb_refl.
Qed.

(** One replica adds while another removes or clears, and then they merge. *)
Corollary add_wins_over_remove s self x other matches :
  concurrent s self other ->
  contains (join (join other (remove_if matches other)) (join s (set_add s self x))) x.
Proof.
  intros unseen. rewrite <- associative. apply add_wins. unfold concurrent.
  now rewrite !dot_join, dot_remove_if, unseen, next_unseen.
Qed.

Theorem add_adds s self x y : contains (join s (set_add s self x)) y <-> contains s y \/ x = y.
Proof.
  destruct (Nat.eq_dec x y) as [<- | differs].
  - split; auto. intros _. apply add_wins, next_unseen.
  - enough (same : forall id n,
      dot (join s (set_add s self x)) id n = Live y <-> dot s id n = Live y).
    { unfold contains. setoid_rewrite same. tauto. }
    intros id n. rewrite dot_join, dot_add. destruct (_ && _) eqn:is_new.
    + apply andb_prop in is_new as [->%Nat.eqb_eq ->%Nat.eqb_eq].
      rewrite next_unseen. simpl. intuition congruence.
    + rewrite stays_live, Nat.eqb_neq. tauto.
Qed.
