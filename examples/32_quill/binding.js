// SPDX-License-Identifier: Apache-2.0
// Keeps a Quill editor equal to its replica in 32_quill.cpp.
//
// Edits travel as Quill deltas whose attributes are the marks of the rich text. An image is the
// letter U+FFFC with the mark `image`. The kind of a paragraph is the mark `block` on its line
// break, such as "header:1". All kinds share that name, so that concurrent choices leave one.

const Delta = Quill.import("delta");
const OBJECT = "\ufffc";
const INLINE = ["bold", "italic", "link"];
const BLOCKS = ["header", "list"];
export const formats = [...INLINE, ...BLOCKS, "image"];

const nulls = (names) => Object.fromEntries(names.map((name) => [name, null]));
const pause = () => new Promise((resume) => setTimeout(resume, 50));

// On either side, null removes a format.
function toMarks(attributes = {}) {
  const marks = {};
  for (const [name, value] of Object.entries(attributes)) {
    if (INLINE.includes(name)) marks[name] = value === true ? "" : value;
    else if (value) marks.block = `${name}:${value}`;
    else marks.block ??= null;
  }
  return marks;
}

// Quill ignores a block format on other letters than a line break, and an inline format on one.
function toAttributes(marks = {}) {
  const attributes = "block" in marks ? nulls(BLOCKS) : {};
  if (marks.block) {
    const [name, value] = marks.block.split(":");
    attributes[name] = value;
  }
  for (const name of INLINE) {
    if (name in marks) attributes[name] = marks[name] === "" ? true : marks[name];
  }
  return attributes;
}

function fromQuill(delta) {
  const ops = delta.map((op) => {
    if (op.delete) return op;
    const attributes = toMarks(op.attributes);
    if (!op.insert?.image) return { ...op, attributes };
    return { insert: OBJECT, attributes: { ...attributes, image: op.insert.image } };
  });
  return new Delta(ops);
}

function toQuill(delta) {
  const result = new Delta();
  for (const op of delta.ops) {
    const attributes = toAttributes(op.attributes);
    const image = op.attributes?.image;
    if (op.delete) result.delete(op.delete);
    else if (op.retain) result.retain(op.retain, attributes);
    else for (const letter of op.insert) {
      result.insert(image && letter === OBJECT ? { image } : letter, attributes);
    }
  }
  return result;
}

// A span replaces all marks of its letters.
function fromSpliceOrSpan({ offset, erased, inserted, size, marks }) {
  const delta = new Delta().retain(offset);
  if (!marks) return delta.delete(erased).insert(inserted);
  return delta.retain(size, { ...nulls([...INLINE, "block", "image"]), ...marks });
}

// Quill needs a line break at the end, which concurrent edits may have erased.
function missingLineBreak(contents) {
  const isThere = contents.ops.at(-1)?.insert.endsWith?.("\n");
  return isThere ? new Delta() : new Delta().retain(contents.length()).insert("\n");
}

async function post(path, request) {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(path, { method: "POST", headers, body: JSON.stringify(request) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

// Runs until a request fails. While isHeld() is true, the replica merges nothing.
export async function bind(quill, isHeld) {
  let unsent = new Delta(); // leads from the replica to what Quill shows
  quill.on("text-change", (edit) => (unsent = unsent.compose(fromQuill(edit))));

  // The user may have typed since the request left, so each change moves past the other.
  function show(remote) {
    const change = toQuill(unsent.transform(remote, true));
    const repair = missingLineBreak(quill.getContents().compose(change));
    unsent = remote.transform(unsent, false).compose(repair);
    quill.updateContents(change.compose(repair), "silent"); // not a text-change
  }

  const { tab, spans } = await post("open", {});
  const text = spans.reduce((all, span) => all.insert(span.text, span.marks), new Delta());
  show(text.delete(quill.getLength()));
  quill.enable();

  // One request at a time, so the replica has exactly the changes that this tab has shown.
  while (true) {
    const { ops } = unsent;
    unsent = new Delta();
    const changes = await post("exchange", { tab, ops, hold: isHeld() });
    if (changes.length > 0) {
      while (quill.composition.isComposing) await pause(); // Quill reports such input at its end
      show(changes.map(fromSpliceOrSpan).reduce((all, next) => all.compose(next)));
    }
    await pause();
  }
}
