# Doxygen takes indented lines for a block only after an empty line. The hold space has the line before.
\,^ */// {5}[^ ], {
    x
    \,^ */// [^ ], i ///
    x
}
h

# The labels of a comment become titles of paragraphs.
s,^( *)/// (State|Join|Value|Invariant|Cost|Source|Unit)[ :] +(.*),\1/// \\par \2\n\1/// \3,
