# Turns the output of `supervisor help` or `supervisor help VERB` into the body of a man page. With -v verb=1 the headings are
# plain lines, because the verb is itself a section.

# A record is a paragraph of the help, a field one of its lines.
BEGIN { RS = ""; FS = "\n" }

# Escapes what roff would change: a copied command must still work.
function escaped(text) {
    gsub(/\\/, "\\e", text)
    gsub(/-/, "\\-", text)
    gsub(/'/, "\\(aq", text)
    gsub(/~/, "\\(ti", text)
    gsub(/\^/, "\\(ha", text)
    return text ~ /^\./ ? "\\&" text : text
}

# Prints a line, with the words between backquotes in bold.
function put(text,    parts, count, i, line) {
    count = split(escaped(text), parts, "`")
    line = parts[1]
    for (i = 2; i <= count; i++) line = line (i % 2 ? "\\fR" : "\\fB") parts[i]
    print line
}

function heading(text) {
    if (verb) print ".PP\n" text ":"
    else print ".SH " toupper(text)
}

# Prints a list such as "  -f, --follow  show new lines". Its texts go on in deeper lines, or begin there. A command of an
# example gets a line of its own.
function list(    width, i, line) {
    width = $1 ~ /^Example/ ? 4 : 16
    print ".PD 0"
    for (i = 2; i <= NF; i++) {
        line = $i
        sub(/^ +/, "", line)
        if ($i ~ /^(  |      --)[^ ]/) {
            match(line "  ", /  +/)
            print ".TP " width "\n\\fB" escaped(substr(line, 1, RSTART - 1)) "\\fR"
            line = substr(line, RSTART + RLENGTH)
        }
        if (line != "") put(line)
    }
    print ".PD"
}

# This refers to the first part of the same page.
/^Options of every command, / { next }

# The help begins with a summary, a man page with the usage.
NR == 1 && !/^Usage: / { summary = $0; next }

/^Usage: / {
    if (!verb) print ".SH SYNOPSIS"
    sub(/^Usage: /, "", $1)
    print "\\fB" escaped($1) "\\fR"
    for (i = 2; i <= NF; i++) { print ".br"; put($i) }
    print verb ? ".PP" : ".SH DESCRIPTION"
    if (summary != "") put(summary)
    next
}

$1 ~ /:$/ && $2 ~ /^  / { heading(substr($1, 1, length($1) - 1)); list(); next }

# "Settings: PORT, BIND" in the help of node-worker.
!verb && match($1, /^[A-Z][a-z ]+: /) { heading(substr($1, 1, RLENGTH - 2)); put(substr($0, RLENGTH + 1)); next }

{ print ".PP"; put($0) }
