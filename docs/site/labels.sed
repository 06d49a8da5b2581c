# The labels of a comment become titles of paragraphs.
s,^( *)/// (State|Join|Value|Invariant|Cost|Source|Unit)  +(.*),\1/// \\par \2\n\1/// \3,
