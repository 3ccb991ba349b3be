// SPDX-License-Identifier: ISC
#include "cli/image/http.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/base/host.h"
#include "lib/base/name.h"
#include "lib/input/text.h"
#include "lib/os/os_time_text.h"
#include "ppn_version.h"

enum { TEXT_ATTEMPTS = 3 };
enum { CONNECT_S = 20, STALL_S = 60, STALL_BYTES_PER_S = 64, REDIRECTS_MAX = 10, LINE_SIZE = 2048 };

int cli_http_fail(const struct cli *cli, const char *format, ...)
{
    char text[LINE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    return cli_fail(cli, PPN_ERROR_IO, CLI_NO_ADVICE, "%s", text);
}

bool cli_is_url(const char *text)
{
    size_t scheme = strspn(text, INPUT_LETTERS INPUT_DIGITS "+");
    return scheme > 0 && strncmp(text + scheme, "://", 3) == 0;
}

/* Returns NULL for a malformed URL. Spaces are allowed, because browsers show URLs with them. */
static CURLU *parse(const char *url)
{
    CURLU *parts = curl_url();
    if (curl_url_set(parts, CURLUPART_URL, url, CURLU_ALLOW_SPACE | CURLU_URLENCODE) == CURLUE_OK)
        return parts;
    curl_url_cleanup(parts);
    return NULL;
}

char *cli_url_follow(const char *base, const char *link)
{
    char *url = NULL;
    CURLU *parts = parse(base);
    if (parts != NULL && curl_url_set(parts, CURLUPART_URL, link, 0) == CURLUE_OK)
        (void)curl_url_get(parts, CURLUPART_URL, &url, 0);
    curl_url_cleanup(parts);
    return url;
}

void cli_url_file_name(const char *url, char *name, size_t capacity)
{
    char *path = NULL;
    CURLU *parts = parse(url);
    (void)curl_url_get(parts, CURLUPART_PATH, &path, CURLU_URLDECODE);
    const char *slash = path != NULL ? strrchr(path, '/') : NULL;
    (void)ppn_text_copy(name, capacity, slash != NULL ? slash + 1 : "");
    cli_clean(name);
    curl_free(path);
    curl_url_cleanup(parts);
}

/* Strips all secrets from a URL for messages. Its query may hold a token, so the query is removed
 * too. */
static void show(const char *url, char shown[static CLI_URL_SHOWN_MAX])
{
    static const CURLUPart secrets[] = {CURLUPART_USER, CURLUPART_PASSWORD, CURLUPART_QUERY,
                                        CURLUPART_FRAGMENT};
    char *rest = NULL;
    CURLU *parts = parse(url);
    for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++)
        (void)curl_url_set(parts, secrets[i], NULL, 0);
    (void)curl_url_get(parts, CURLUPART_URL, &rest, 0);
    (void)ppn_text_copy(shown, CLI_URL_SHOWN_MAX, rest != NULL ? rest : "the URL");
    curl_free(rest);
    curl_url_cleanup(parts);
}

static void set_options(struct cli_http *http, const char *url)
{
    const char *protocols = input_begins(input_string(url), "https:") ? "https" : "http,https";
    const char *trusted = getenv("CURL_CA_BUNDLE");
    if (trusted == NULL || trusted[0] == '\0')
        trusted = getenv("SSL_CERT_FILE");
    if (trusted != NULL && trusted[0] != '\0')
        curl_easy_setopt(http->curl, CURLOPT_CAINFO, trusted);
    curl_easy_setopt(http->curl, CURLOPT_URL, url);
    curl_easy_setopt(http->curl, CURLOPT_PROTOCOLS_STR, protocols);
    curl_easy_setopt(http->curl, CURLOPT_REDIR_PROTOCOLS_STR, protocols);
    curl_easy_setopt(http->curl, CURLOPT_FOLLOWLOCATION, 1L);
    curl_easy_setopt(http->curl, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
    curl_easy_setopt(http->curl, CURLOPT_FAILONERROR, 1L);
    curl_easy_setopt(http->curl, CURLOPT_ERRORBUFFER, http->why);
    curl_easy_setopt(http->curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    curl_easy_setopt(http->curl, CURLOPT_LOW_SPEED_LIMIT, (long)STALL_BYTES_PER_S);
    curl_easy_setopt(http->curl, CURLOPT_LOW_SPEED_TIME, (long)STALL_S);
    curl_easy_setopt(http->curl, CURLOPT_USERAGENT, "ppn/" PPN_VERSION);
}

int cli_http_open(const struct cli *cli, const char *url, struct cli_http *http)
{
    struct ppn_slice text = input_string(url);
    bool ours = input_begins(text, "http://") || input_begins(text, "https://");
    char *encoded = NULL;
    struct ppn_failure failure;
    *http = (struct cli_http){0};
    if (ppn_host_check_stored(url, &failure) != PPN_OK) { /* it may be a release feed's URL */
        (void)cli_http_fail(cli, "%s", failure.text);
        return CLI_USAGE;
    }

    CURLU *parts = ours ? parse(url) : NULL;
    (void)curl_url_get(parts, CURLUPART_URL, &encoded, 0);
    curl_url_cleanup(parts);
    if (encoded == NULL) {
        (void)cli_http_fail(cli, "%s",
                            ours ? "the URL is malformed; copy it again, and put it in quotes"
                                 : "only http:// and https:// URLs can be downloaded; copy the "
                                   "file to this machine and use \"ppn image add FILE\"");
        return CLI_USAGE;
    }
    show(encoded, http->shown);
    http->curl = curl_easy_init();
    if (http->curl != NULL)
        set_options(http, encoded);
    curl_free(encoded);
    return http->curl != NULL ? CLI_OK : cli_http_fail(cli, "out of memory");
}

long cli_http_status(const struct cli_http *http)
{
    long status = 0;
    (void)curl_easy_getinfo(http->curl, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

bool cli_http_is_transient(const struct cli_http *http, CURLcode result)
{
    long status = cli_http_status(http);
    if (result == CURLE_HTTP_RETURNED_ERROR)
        return status == 408 || status == 429 || (status >= 500 && status <= 504);
    return result == CURLE_PARTIAL_FILE || result == CURLE_RECV_ERROR ||
           result == CURLE_SEND_ERROR || result == CURLE_GOT_NOTHING || result == CURLE_HTTP2 ||
           result == CURLE_HTTP2_STREAM || (result == CURLE_OPERATION_TIMEDOUT && status != 0);
}

bool cli_http_was_redirected(const struct cli_http *http, CURLcode result)
{
    long count = 0;
    (void)curl_easy_getinfo(http->curl, CURLINFO_REDIRECT_COUNT, &count);
    return count > 0 && result != CURLE_OK && result != CURLE_TOO_MANY_REDIRECTS;
}

/* The host and port of the last request, or "". The path is left out: it may hold a token. */
static void last_server(const struct cli_http *http, char server[static CLI_URL_SHOWN_MAX])
{
    char *url = NULL, *host = NULL, *port = NULL;
    (void)curl_easy_getinfo(http->curl, CURLINFO_EFFECTIVE_URL, &url);
    CURLU *parts = url != NULL ? parse(url) : NULL;
    (void)curl_url_get(parts, CURLUPART_HOST, &host, 0);
    (void)curl_url_get(parts, CURLUPART_PORT, &port, 0);
    (void)snprintf(server, CLI_URL_SHOWN_MAX, "%s%s%s", host != NULL ? host : "",
                   port != NULL ? ":" : "", port != NULL ? port : "");
    curl_free(host);
    curl_free(port);
    curl_url_cleanup(parts);
}

static bool logins_forbidden;

void cli_http_forbid_logins(void)
{
    logins_forbidden = true;
}

static const char *status_advice(long status)
{
    if (status == 404 || status == 410)
        return "it has no such file. Check the URL; the file may have moved";
    if ((status == 401 || status == 403) && logins_forbidden)
        return "it refuses access. PPN cannot log in here, so check the address, or ask the "
               "publisher to make the file public";
    if (status == 401 || status == 403)
        return "it refuses access. The link may have expired, or need a login, as in "
               "https://USER:PASSWORD@HOST/FILE";
    if (status == 407)
        return "the proxy requires a login; add it to http_proxy and https_proxy";
    return status == 429 || status >= 500 ? "it is busy or broken; try again later"
                                          : "check the URL";
}

static bool uses_proxy(void)
{
    return getenv("https_proxy") != NULL || getenv("HTTPS_PROXY") != NULL ||
           getenv("http_proxy") != NULL || getenv("all_proxy") != NULL ||
           getenv("ALL_PROXY") != NULL;
}

static struct ppn_advice explain_certificate(const struct cli_http *http, char *text,
                                             size_t capacity)
{
    struct os_time_text today = os_time_text_zoned(cli_now_ms(), OS_TIME_MINUTE);
    if (strstr(http->why, "expired") == NULL && strstr(http->why, "not yet valid") == NULL) {
        (void)snprintf(text, capacity,
                       "its certificate is not trusted (%s). A Wi-Fi login page or a proxy may be "
                       "in the way. For a server of your own, set SSL_CERT_FILE to its certificate",
                       http->why);
        return CLI_NO_ADVICE;
    }
    struct ppn_advice advice = PPN_NEXT(SET_CLOCK);
    ppn_advise(text, capacity, &advice,
               "its certificate is not valid now (%s). This machine's clock says %s; if that is "
               "wrong: {next}",
               http->why, today.text);
    return advice;
}

static struct ppn_advice explain(const struct cli_http *http, CURLcode result, char *text,
                                 size_t capacity)
{
    const char *why = http->why[0] != '\0' ? http->why : curl_easy_strerror(result);
    long status = cli_http_status(http);
    if (result == CURLE_PEER_FAILED_VERIFICATION)
        return explain_certificate(http, text, capacity);
    if (result == CURLE_HTTP_RETURNED_ERROR)
        (void)snprintf(text, capacity, "the server answers %ld: %s", status, status_advice(status));
    else if (result == CURLE_SSL_CACERT_BADFILE)
        (void)snprintf(text, capacity,
                       "its certificate cannot be checked (%s); run: sudo apt install "
                       "ca-certificates",
                       why);
    else if (result == CURLE_COULDNT_RESOLVE_PROXY) /* curl's message may contain the password */
        (void)snprintf(text, capacity, "the proxy was not found; check https_proxy and http_proxy");
    else if (result == CURLE_COULDNT_RESOLVE_HOST)
        (void)snprintf(text, capacity,
                       "the server's name was not found. Check the spelling, and whether this "
                       "machine is on the internet");
    else if (result == CURLE_UNSUPPORTED_PROTOCOL && status / 100 == 3)
        (void)snprintf(text, capacity,
                       "the server redirects to another protocol, which is not safe (%s); try "
                       "again, or use a mirror",
                       why);
    else if (strstr(why, "://") != NULL) /* a URL in curl's message may contain a password */
        (void)snprintf(text, capacity, "%s; check the URL and the proxy",
                       curl_easy_strerror(result));
    else
        (void)snprintf(text, capacity, "%s. Check the network%s, and try again", why,
                       uses_proxy() ? " and the proxy" : "");
    return CLI_NO_ADVICE;
}

int cli_http_failed(const struct cli *cli, const struct cli_http *http, CURLcode result)
{
    char text[LINE_SIZE], server[CLI_URL_SHOWN_MAX] = "";
    struct ppn_advice advice = explain(http, result, text, sizeof(text));
    if (cli_http_was_redirected(http, result))
        last_server(http, server);
    /* The first server's certificate has passed, so the clock and the network are not at fault. */
    if (server[0] != '\0' && input_begins(input_string(http->shown), "https:") &&
        (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_COULDNT_CONNECT ||
         result == CURLE_COULDNT_RESOLVE_HOST)) {
        (void)snprintf(text, sizeof(text), "%s. Try again later, or use another mirror", http->why);
        advice = CLI_NO_ADVICE;
    }
    return cli_fail(cli, result == CURLE_OPERATION_TIMEDOUT ? PPN_ERROR_TIMEOUT : PPN_ERROR_IO,
                    advice, "cannot download %s%s%s: %s", http->shown,
                    server[0] != '\0' ? ", which redirects to " : "", server, text);
}

static size_t on_text(char *bytes, size_t one, size_t count, void *context)
{
    struct ppn_writer *writer = context;
    ppn_write(writer, ppn_slice(bytes, one * count));
    return writer->overflow ? 0 : one * count;
}

static int read_text(const struct cli *cli, const char *url, const struct curl_slist *headers,
                     char **text, char **location)
{
    struct cli_http http;
    *text = calloc(1, CLI_HTTP_TEXT_MAX + 1);
    if (*text == NULL)
        return cli_http_fail(cli, "out of memory");
    int code = cli_http_open(cli, url, &http);
    if (code != CLI_OK)
        return code;
    struct ppn_writer writer = ppn_writer(*text, CLI_HTTP_TEXT_MAX);
    curl_easy_setopt(http.curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(http.curl, CURLOPT_ACCEPT_ENCODING, ""); /* all encodings that curl supports */
    curl_easy_setopt(http.curl, CURLOPT_WRITEFUNCTION, on_text);
    curl_easy_setopt(http.curl, CURLOPT_WRITEDATA, &writer);
    CURLcode result = curl_easy_perform(http.curl);
    for (int attempt = 1;
         attempt < TEXT_ATTEMPTS && !writer.overflow &&
         (cli_http_is_transient(&http, result) || cli_http_was_redirected(&http, result));
         attempt++) {
        writer.size = 0;
        result = curl_easy_perform(http.curl);
    }
    (*text)[writer.size] = '\0';
    if (writer.overflow)
        code = cli_http_fail(cli, "%s has more than %d MiB, which is too large; check its address",
                             http.shown, CLI_HTTP_TEXT_MAX >> 20);
    else if (result != CURLE_OK)
        code = cli_http_failed(cli, &http, result);

    char *last = NULL;
    (void)curl_easy_getinfo(http.curl, CURLINFO_EFFECTIVE_URL, &last);
    if (code == CLI_OK && location != NULL && last != NULL)
        *location = strdup(last);
    curl_easy_cleanup(http.curl);
    return code;
}

int cli_http_text(const struct cli *cli, const char *url, char **text)
{
    return read_text(cli, url, NULL, text, NULL);
}

int cli_http_fresh_text(const struct cli *cli, const char *url, char **text, char **location)
{
    struct curl_slist *headers = curl_slist_append(NULL, "Cache-Control: no-cache");
    int code = read_text(cli, url, headers, text, location);

    curl_slist_free_all(headers);
    return code;
}
