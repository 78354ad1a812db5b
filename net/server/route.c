/* route.c: from method and path to a row of the table, and its parameters by their kinds. */
#include "net/server/private.h"

#include "log/base.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ALLOWED_MAX = 64 };

struct span {
    char *begin, *end;
};

/* Compares a path with "/node/{id}"; spans: where the parameters stand, in their order. */
static bool path_fits(const struct dsdn_route *row, char *path, struct span spans[DSDN_PARAMS_MAX])
{
    const char *pattern = row->path;
    if (strcmp(pattern, "*") == 0) return true;
    for (uint32_t i = 0; *pattern;) {
        if (*pattern != '{') {
            if (*pattern++ != *path++) return false;
            continue;
        }
        if (i == DSDN_PARAMS_MAX) return false;
        bool rest = row->params[i].kind == DSDN_PARAM_REST;
        char *end = path + strcspn(path, rest ? "" : "/");
        if (end == path && !rest) return false;
        spans[i++] = (struct span){path, end};
        path = end;
        pattern = strchr(pattern, '}') + 1;
    }
    return !*path;
}

static bool read_value(enum dsdn_param_kind kind, const char *text, struct dsdn_value *value)
{
    char *end;
    *value = (struct dsdn_value){.given = true, .text = text};
    if (kind == DSDN_PARAM_ID) return strlen(text) == 64 && dsdn_hex_decode(text, 32, value->id);
    if (kind == DSDN_PARAM_TEXT || kind == DSDN_PARAM_REST) return true;
    if (*text < '0' || *text > '9' || strlen(text) > 19) return false; /* 19 digits fit */
    value->number = strtoull(text, &end, 10);
    return !*end;
}

/* Parameters that stand in the path come first in the row, those of the query behind them. */
static void read_values(struct request *r, const struct span spans[DSDN_PARAMS_MAX])
{
    static const char *const kinds[] = {
        [DSDN_PARAM_TEXT] = "a text", [DSDN_PARAM_U64] = "a whole number", [DSDN_PARAM_ID] = "64 hex digits"};
    for (uint32_t i = 0; i < DSDN_PARAMS_MAX && r->route->params[i].name; i++) {
        const struct dsdn_param *param = &r->route->params[i];
        const char *text = spans[i].begin ? spans[i].begin : dsdn_request_query(&r->open, param->name);
        if (spans[i].begin) *spans[i].end = 0;
        if (!text || read_value(param->kind, text, &r->open.values[i])) continue;
        request_refuse(r, 400, "PARAMETER", "%s must be %s", param->name, kinds[param->kind]);
        return;
    }
}

/* Errors get these headers too: without them a page cannot even read the status. */
static void allow_any_origin(struct request *r)
{
    dsdn_answer_header(&r->open, "Access-Control-Allow-Origin", "*");
    dsdn_answer_header(&r->open, "Access-Control-Expose-Headers",
                       "Accept-Ranges, Content-Disposition, Content-Range, ETag, Retry-After");
}

/* The path exists, but no route has this method. */
static void other_method(struct request *r, const char *method, const char *allowed, bool any_origin)
{
    dsdn_answer_header(&r->open, "Allow", allowed);
    if (any_origin) allow_any_origin(r);
    r->preflight = any_origin && strcmp(method, "OPTIONS") == 0;
    if (!r->preflight) {
        request_refuse(r, 405, "METHOD", "%.80s takes %s", r->path, allowed);
        return;
    }
    dsdn_answer_header(&r->open, "Access-Control-Allow-Methods", allowed);
    dsdn_answer_header(&r->open, "Access-Control-Allow-Headers",
                       "Authorization, Content-Type, Dsdn-Nonce-Proof, If-Match, If-None-Match, If-Range, Range, *");
    dsdn_answer_header(&r->open, "Access-Control-Max-Age", "86400");
}

static void allow(char allowed[ALLOWED_MAX], const char *method)
{
    size_t len = strlen(allowed);
    snprintf(allowed + len, ALLOWED_MAX - len, "%s%s", len ? ", " : "", method);
}

void route_find(const struct dsdn_route *routes, struct request *r, const char *method)
{
    char allowed[ALLOWED_MAX] = "";
    bool any_origin = false;
    if (strcmp(method, "HEAD") == 0) method = "GET";
    for (const struct dsdn_route *row = routes; row->method; row++) {
        struct span spans[DSDN_PARAMS_MAX] = {{NULL, NULL}};
        if (!path_fits(row, r->path, spans)) continue;
        if (row->applies && !row->applies(r->open.server->options.self, &r->open)) continue;
        if (strcmp(row->method, "*") != 0 && strcmp(row->method, method) != 0) {
            allow(allowed, strcmp(row->method, "GET") == 0 ? "GET, HEAD" : row->method);
            any_origin |= row->any_origin;
            continue;
        }
        r->open.route = r->route = row;
        if (row->any_origin) allow_any_origin(r);
        read_values(r, spans);
        return;
    }
    if (any_origin) allow(allowed, "OPTIONS");
    if (*allowed)
        other_method(r, method, allowed, any_origin);
    else
        request_refuse(r, 404, "NOT_FOUND", "no such path: %.100s", r->path);
}
