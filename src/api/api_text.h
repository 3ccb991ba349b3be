// SPDX-License-Identifier: ISC
#pragma once

/* A whole answer that is written piece by piece, so that a large one needs no tree of JSON and no
 * second copy. A lack of memory shows at the end, as an error for the asker. */

struct api_request;

enum { API_TEXT_PIECE_MAX = 1023 };

void api_text_add(struct api_request *request, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Printable ASCII in double quotes, as JSON and Prometheus read it. Other bytes become '?'. */
void api_text_add_quoted(struct api_request *request, const char *text);
/* Sends the answer. `content_type` is a constant; NULL: JSON. */
void api_text_end(struct api_request *request, const char *content_type);
