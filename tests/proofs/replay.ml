(* SPDX-License-Identifier: Apache-2.0 *)
(* Reads the output of traces.cpp, repeats each command on the definitions that Coq has extracted,
   and fails at the first result that differs. *)
open Model
open Printf

(* Coq's numbers. *)

let rec of_int n = if n = 0 then O else S (of_int (n - 1))
let nat word = of_int (int_of_string word)
let rec int = function O -> 0 | S n -> int n + 1
let rec positive = function XH -> 1 | XO p -> 2 * positive p | XI p -> (2 * positive p) + 1
let signed = function Z0 -> 0 | Zpos p -> positive p | Zneg p -> -positive p

(* States, as traces.cpp prints them. *)

let each show items = String.concat "" (List.mapi show items)
let show_slots = each (fun id -> function O -> "" | n -> sprintf "slot %d %d " id (int n))
let show_g counter = sprintf "%svalue %d " (show_slots counter) (int (g_value counter))

let show_pn counter =
  let slot id = function O, O -> "" | up, down -> sprintf "slot %d %d %d " id (int up) (int down) in
  sprintf "%svalue %d " (each slot counter) (signed (pn_value counter))

let show_register = function
  | Unwritten -> ""
  | Written (stamp, writer, value) ->
      sprintf "stamp %d writer %d value %d " (int stamp) (int writer) (int value)

let show_set set =
  let dots show = each (fun id -> each (fun n -> show id (n + 1))) set in
  let seen id n = function Unseen -> "" | _ -> sprintf "seen %d %d " id n in
  let live id n = function Live x -> sprintf "live %d %d %d " id n (int x) | _ -> "" in
  let element = function Live x -> Some (int x) | _ -> None in
  let elements = List.concat set |> List.filter_map element |> List.sort_uniq Int.compare in
  dots seen ^ dots live ^ "value " ^ each (fun _ -> sprintf "%d ") elements

(* Mutators, by name and arguments. *)

let mutate_g counter = function
  | "increment", [ self; amount ] -> g_increment counter self amount
  | name, _ -> invalid_arg name

let mutate_pn counter = function
  | "increment", [ self; amount ] -> pn_increment counter self amount
  | "decrement", [ self; amount ] -> pn_decrement counter self amount
  | name, _ -> invalid_arg name

let mutate_vector vector = function
  | "increment", [ self ] -> vv_increment vector self
  | name, _ -> invalid_arg name

let mutate_register _ = function
  | "assign", [ self; stamp; value ] -> assign self stamp value
  | name, _ -> invalid_arg name

let mutate_set set = function
  | "add", [ self; element ] -> set_add set self element
  | "remove", [ _; element ] -> set_remove set element
  | "clear", [ _ ] -> set_clear set
  | name, _ -> invalid_arg name

(* Starts a trace, and returns the function from a command to its result. *)
let interpreter { bottom; join } mutate show =
  let states = Hashtbl.create 3 and messages = Hashtbl.create 64 in
  let state replica = Option.value (Hashtbl.find_opt states replica) ~default:bottom in
  let message number = Hashtbl.find messages (int_of_string number) in
  let store replica value = Hashtbl.replace states replica value; show value in
  let send value = Hashtbl.add messages (Hashtbl.length messages) value; show value in
  ignore (send bottom);
  function
  | "update" :: replica :: name :: arguments ->
      let delta = mutate (state replica) (name, List.map nat arguments) in
      sprintf "delta %sstate %s" (send delta) (store replica (join (state replica) delta))
  | [ "send_state"; replica ] -> send (state replica)
  | [ "batch"; first; second ] -> send (join (message first) (message second))
  | [ "roll_back"; replica; number ] -> store replica (message number)
  | [ "receive"; replica; number ] ->
      let mine = state replica and theirs = message number in
      let joined = store replica (join mine theirs) in
      sprintf "leq %b grew %b %s" (joined = show theirs) (joined <> show mine) joined
  | words -> invalid_arg (String.concat " " words)

let start = function
  | "g_counter" -> interpreter g_counter_lattice mutate_g show_g
  | "pn_counter" -> interpreter pn_counter_lattice mutate_pn show_pn
  | "version_vector" -> interpreter version_vector_lattice mutate_vector show_slots
  | "lww_register" -> interpreter lww_register_lattice mutate_register show_register
  | "or_set" -> interpreter or_set_lattice mutate_set show_set
  | name -> invalid_arg name

let rec replay title run steps =
  match read_line () |> String.split_on_char '=' |> List.map String.trim with
  | [ command; result ] ->
      let expected = String.trim (run (String.split_on_char ' ' command)) in
      if result <> expected then (
        printf "%s differs at: %s\n  C++: %s\n  Coq: %s\n" title command result expected;
        exit 1);
      replay title run (steps + 1)
  | header ->
      let name, seed = Scanf.sscanf (List.hd header) "trace %s %s" (fun name seed -> name, seed) in
      replay (sprintf "%s with JOINERY_SEED=%s" name seed) (start name) steps
  | exception End_of_file -> steps

let () =
  let steps = replay "" (fun _ -> failwith "a step outside a trace") 0 in
  printf "%d steps agree\n" steps;
  if steps = 0 then exit 1
