// SPDX-License-Identifier: ISC
#include "lib/input/yaml_error.h"

#include "lib/input/text.h"

uint32_t input_line_at(struct ppn_slice text, size_t offset)
{
    uint32_t line = 1;
    for (size_t i = 0; i < offset && i < text.size; i++)
        line += text.data[i] == '\n';
    return line;
}

/* Returns the line with this number, without its indentation. */
static struct ppn_slice line_of(struct ppn_slice text, uint32_t number)
{
    struct ppn_slice line = {0};
    while (number-- > 0)
        line = input_line(&text);
    while (input_begins(line, " "))
        line = input_after(line, 1);
    return line;
}

enum ppn_error input_yaml_error(const yaml_parser_t *parser, struct ppn_slice text, uint32_t *line,
                                struct ppn_failure *failure)
{
    if (parser->problem == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *line = parser->error == YAML_READER_ERROR ? input_line_at(text, parser->problem_offset)
                                               : (uint32_t)parser->problem_mark.line + 1;
    struct ppn_slice wrong = line_of(text, *line);
    if (input_begins(wrong, "```"))
        return ppn_fail(failure, PPN_ERROR_INVALID, "this line is Markdown, not YAML; remove it");
    if (input_begins(wrong, "\t") || input_begins(wrong, "\xc2\xa0"))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "YAML cannot be indented with tabs or no-break spaces; use plain spaces");
    size_t odd = input_find(text, ":\xc2\xa0");
    if (odd < text.size && input_line_at(text, odd) <= *line &&
        input_line_at(text, odd) + 1 >= *line) {
        *line = input_line_at(text, odd);
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a no-break space follows the colon; use a plain space");
    }
    size_t begun = parser->context != NULL ? parser->context_mark.line + 1 : *line;
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "this is not YAML (%s); check the indentation and the quotes from line %zu on",
                    parser->problem, begun);
}
