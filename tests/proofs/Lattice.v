(* SPDX-License-Identifier: Apache-2.0 *)
(** Join-semilattices, why they converge, and three ways to build one. *)
From Coq Require Export PeanoNat Bool Lia List.
Export ListNotations.

(** An instance proves the laws for every value of its type, reachable or not. *)
Class Semilattice (A : Type) := {
  bottom : A;
  join : A -> A -> A;
  commutative : forall a b, join a b = join b a;
  associative : forall a b c, join (join a b) c = join a (join b c);
  idempotent : forall a, join a a = a;
  bottom_left : forall a, join bottom a = a
}.

Section Convergence.
  Context {A : Type} `{Semilattice A}.

  Definition leq (a b : A) := join a b = b.

  Lemma bottom_right a : join a bottom = a.
  Proof. rewrite commutative. apply bottom_left. Qed.

  (** A mutator returns a delta, and the new state is the join. So every mutator inflates. *)
  Theorem inflation state delta : leq state (join state delta).
  Proof. unfold leq. now rewrite <- associative, idempotent. Qed.

  (** How a replica got its state. Either side of a merge is a delta, a batch or a whole state. *)
  Inductive history := Empty | Delta (delta : A) | Merge (mine theirs : history).

  Fixpoint state_of h :=
    match h with Empty => bottom | Delta d => d | Merge a b => join (state_of a) (state_of b) end.

  Fixpoint received h d :=
    match h with Empty => False | Delta e => e = d | Merge a b => received a d \/ received b d end.

  Lemma upper_bound h d : received h d -> leq d (state_of h).
  Proof.
    unfold leq. induction h as [| e | a IHa b IHb]; simpl.
    - contradiction.
    - intros ->. apply idempotent.
    - intros [in_a | in_b].
      + now rewrite <- associative, IHa.
      + now rewrite (commutative (state_of a)), <- associative, IHb.
  Qed.

  Lemma least_bound h bound : (forall d, received h d -> leq d bound) -> leq (state_of h) bound.
  Proof.
    unfold leq. induction h as [| e | a IHa b IHb]; simpl; intros bounded.
    - apply bottom_left.
    - auto.
    - rewrite associative, IHb, IHa; auto.
  Qed.

  (** The same deltas give the same state: in any order and grouping, and any number of times. *)
  Theorem convergence a b : (forall d, received a d <-> received b d) -> state_of a = state_of b.
  Proof.
    intros same. transitivity (join (state_of a) (state_of b)).
    - symmetry. rewrite commutative. apply least_bound. intros d ?. now apply upper_bound, same.
    - apply least_bound. intros d ?. now apply upper_bound, same.
  Qed.
End Convergence.

(** * Numbers, joined by maximum, and pairs, joined by component *)

#[export, refine] Instance nat_lattice : Semilattice nat := { bottom := 0; join := Nat.max }.
Proof. all: lia. Defined.

#[export, refine] Instance pair_lattice A `{Semilattice A} : Semilattice (A * A) := {
  bottom := (bottom, bottom);
  join a b := (join (fst a) (fst b), join (snd a) (snd b))
}.
Proof.
  all: intros [a1 a2]; intros; simpl; f_equal.
  all: auto using commutative, associative, idempotent, bottom_left.
Defined.

(** * Maps from numbers, joined by key

    The key is the position in a list, and keys past its end hold bottom. Unlike functions, lists
    can be proven equal without an axiom. *)
Section Maps.
  Context {A : Type} `{Semilattice A}.

  Definition get (m : list A) key := nth key m bottom.

  Fixpoint singleton key (value : A) :=
    match key with 0 => [value] | S k => bottom :: singleton k value end.

  Fixpoint pointwise (a b : list A) :=
    match a, b with
    | [], _ => b
    | _, [] => a
    | x :: a', y :: b' => join x y :: pointwise a' b'
    end.

  #[export, refine] Instance map_lattice : Semilattice (list A) :=
    { bottom := []; join := pointwise }.
  Proof.
    - induction a; intros []; simpl; f_equal; auto using commutative.
    - induction a; intros [] []; simpl; f_equal; auto using associative.
    - induction a; simpl; f_equal; auto using idempotent.
    - reflexivity.
  Defined.

  Lemma get_bottom key : get bottom key = bottom.
  Proof. now destruct key. Qed.

  Lemma get_join a b key : get (join a b) key = join (get a key) (get b key).
  Proof.
    revert a b. induction key as [| key IH]; intros [] []; cbn.
    all: rewrite ?bottom_left, ?bottom_right; trivial.
    apply IH.
  Qed.

  Lemma get_singleton key value k :
    get (singleton key value) k = if k =? key then value else bottom.
  Proof.
    revert k. induction key as [| key IH]; intros [| k]; trivial.
    - apply (get_bottom k).
    - apply IH.
  Qed.

  Lemma get_map f m key : f bottom = bottom -> get (map f m) key = f (get m key).
  Proof. intros fixed. unfold get. now rewrite <- (map_nth f), fixed. Qed.
End Maps.
