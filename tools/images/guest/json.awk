# Gives out(path, value) each string, number and literal of a JSON file, object keys and array indices joined
# with ".". Enough for what cloud-init's NoCloud files hold; says nothing of malformed input.
function ws() { while (substr(s, p, 1) ~ /[ \t\r\n]/) p++ }
function str(   r, c, h) {
    s = substr(s, p + 1)
    r = ""
    while (match(s, /["\\]/)) {
        r = r substr(s, 1, RSTART - 1)
        c = substr(s, RSTART, 1)
        p = RSTART + 1
        if (c == "\"") return r
        c = substr(s, p++, 1)
        if (c == "n") c = "\n"
        else if (c == "t") c = "\t"
        else if (c == "r") c = "\r"
        else if (c == "b" || c == "f") c = " "
        else if (c == "u") { h = substr(s, p, 4); p += 4; c = chr(h) }
        r = r c
        s = substr(s, p)
    }
    p = length(s) + 1
    return r
}
function chr(h,   i, n) {
    n = 0
    for (i = 1; i <= 4; i++) n = n * 16 + index("0123456789abcdef", tolower(substr(h, i, 1))) - 1
    return n > 0 && n < 128 ? sprintf("%c", n) : "?"
}
function val(path,   c, k, i, r) {
    ws()
    c = substr(s, p, 1)
    if (c == "{") {
        p++; ws()
        while (p <= length(s) && substr(s, p, 1) != "}") {
            k = str(); ws(); p++
            val(path == "" ? k : path "." k)
            ws(); if (substr(s, p, 1) == ",") p++; ws()
        }
        p++
    } else if (c == "[") {
        p++; i = 0; ws()
        while (p <= length(s) && substr(s, p, 1) != "]") {
            val(path == "" ? i : path "." i); i++
            ws(); if (substr(s, p, 1) == ",") p++; ws()
        }
        p++
    } else if (c == "\"") out(path, str())
    else {
        r = ""
        while (p <= length(s) && substr(s, p, 1) !~ /[],} \t\r\n]/) r = r substr(s, p++, 1)
        if (r == "") p++
        out(path, r)
    }
}
{ if ($0 !~ /^#/ || started) { s = s $0 "\n"; started = 1 } }
END { p = 1; val("") }
