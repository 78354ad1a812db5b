#include "adapters/fallback/layer.h"

#include "net/http.h"
#include "net/clock.h"
#include "log/source.h"
#include "net/rpc/carrier.h"

#include <stdio.h>
#include <stdlib.h>

enum { ADDRESS = 512 };

struct member {
    char address[ADDRESS], shown[ADDRESS];
    bool asked;
    uint64_t late_ms;            /* when to give up */
    struct dsdn_http_call *call; /* HTTP */
    struct dsdn_buffer frame;    /* ... and what it sends */
};

struct layer {
    bool quorum;
    struct dsdn_carry *carrier;
    struct dsdn_http *http;
    struct member members[LAYER_MEMBERS];
    uint32_t cnt;
    struct dsdn_carry_in in; /* lent out by layer_next ... */
    struct dsdn_http_call *call; /* ... or this */
    char why[64];                /* lent out, too */
};

static const char quorum[] = "quorum:", emergency[] = "emergency:";

static int add(struct layer *l, const char *address, size_t len, struct dsdn_error *error)
{
    struct member *m = &l->members[l->cnt];
    while (len && *address == ' ') address++, len--;
    while (len && address[len - 1] == ' ') len--;
    if (l->cnt == LAYER_MEMBERS)
        return dsdn_fail(error, DSDN_E_USAGE, "a fallback layer can have at most %u members", LAYER_MEMBERS);
    if (!len || len >= ADDRESS) return dsdn_fail(error, DSDN_E_USAGE, "an address must have 1 to %d characters, not %zu", ADDRESS - 1, len);
    memcpy(m->address, address, len);
    m->address[len] = 0;
    if (!l->quorum) {
        int rc = dsdn_http_check(m->address, error);
        if (!rc) dsdn_http_shown(m->address, m->shown, sizeof m->shown);
        if (rc) return rc;
    } else {
        const char *colon = strrchr(m->address, ':');
        if (!colon && len + sizeof LAYER_PORT <= ADDRESS) memcpy(m->address + len, LAYER_PORT, sizeof LAYER_PORT);
        if (colon && (colon == m->address || strspn(colon + 1, "0123456789") != strlen(colon + 1) || !colon[1]))
            return dsdn_fail(error, DSDN_E_USAGE, "a validator must be given as HOST:PORT, not \"%.80s\"", m->address);
        memcpy(m->shown, m->address, sizeof m->shown);
    }
    l->cnt++;
    return DSDN_OK;
}

static int read_name(struct layer *l, const char *name, struct dsdn_error *error)
{
    l->quorum = strncmp(name, quorum, sizeof quorum - 1) == 0;
    if (!l->quorum && strncmp(name, emergency, sizeof emergency - 1) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "a fallback layer must be quorum:HOST:PORT,... or emergency:URL, not \"%.80s\"",
                         name);
    name += l->quorum ? sizeof quorum - 1 : sizeof emergency - 1;
    for (int rc;; name++) {
        size_t len = l->quorum ? strcspn(name, ",") : strlen(name);
        if ((rc = add(l, name, len, error))) return rc;
        name += len;
        if (!*name) return DSDN_OK;
    }
}

int layer_open(const char *name, struct layer **out, struct dsdn_error *error)
{
    struct layer *l = calloc(1, sizeof *l);
    *out = NULL;
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a fallback layer");
    struct dsdn_carry_options carrier = {.refusals = true, .message_max = DSDN_WITNESS_FRAME_MAX};
    int rc = read_name(l, name, error);
    if (!rc) rc = l->quorum ? dsdn_carry_new(&carrier, &l->carrier, error) : dsdn_http_new(1, &l->http, error);
    if (rc)
        layer_close(l);
    else
        *out = l;
    return rc;
}

static void release(struct layer *l)
{
    if (l->in.message) dsdn_carry_release(l->carrier, &l->in);
    if (l->call) dsdn_http_end_call(l->http, l->call);
    l->call = NULL;
}

void layer_close(struct layer *l)
{
    if (!l) return;
    release(l);
    for (uint32_t i = 0; i < l->cnt; i++) {
        if (l->members[i].call) dsdn_http_end_call(l->http, l->members[i].call);
        dsdn_buffer_free(&l->members[i].frame);
    }
    dsdn_carry_free(l->carrier);
    dsdn_http_free(l->http);
    free(l);
}

bool layer_is_quorum(const struct layer *l)
{
    return l->quorum;
}

uint32_t layer_members(const struct layer *l)
{
    return l->cnt;
}

const char *layer_member(const struct layer *l, uint32_t member)
{
    return l->members[member].shown;
}

int layer_ask(struct layer *l, uint32_t member, struct dsdn_view head, struct dsdn_view body, uint32_t timeout_ms,
              struct dsdn_error *error)
{
    struct member *m = &l->members[member];
    int rc;
    m->late_ms = clock_ticks() + timeout_ms;
    if (l->quorum) {
        rc = dsdn_carry_ask(l->carrier, m->address, member, head, body, error);
    } else {
        m->frame.len = 0;
        rc = dsdn_buffer_add(&m->frame, head.bytes, head.len, error);
        if (!rc && body.len) rc = dsdn_buffer_add(&m->frame, body.bytes, body.len, error);
        struct dsdn_http_request request = {.url = m->address,
                                            .body = {m->frame.bytes, m->frame.len},
                                            .binary = true,
                                            .answer_max = DSDN_WITNESS_FRAME_MAX,
                                            .timeout_ms = timeout_ms};
        if (!rc) rc = dsdn_http_start(l->http, &request, &m->call, error);
    }
    m->asked = !rc;
    return rc;
}

/* A list has only addresses, and the log only keys.  An answer ties the two together by naming its validator, so it must have come
 * over TLS with that key.  Whoever else answers can then speak only for a key that the log does not count. */
static const char *why_not_taken(const struct dsdn_carry_in *in)
{
    struct dsdn_answered a;
    if (in->what != DSDN_CARRY_ANSWER) return in->why;
    if (dsdn_answered_decode(in->bytes.bytes, in->bytes.len, &a, NULL)) return NULL; /* the caller says what is wrong with it */
    return dsdn_equal32(a.witness, in->key) ? NULL : "its TLS certificate is not that of the validator that answers";
}

static bool next_of_quorum(struct layer *l, uint32_t *member, struct dsdn_view *frame, const char **why)
{
    while (dsdn_carry_next(l->carrier, &l->in)) {
        *member = (uint32_t)l->in.tag;
        struct member *m = &l->members[*member];
        if (m->asked) {
            m->asked = false;
            *frame = l->in.bytes;
            *why = why_not_taken(&l->in);
            return true;
        }
        dsdn_carry_release(l->carrier, &l->in);
    }
    for (uint32_t i = 0; i < l->cnt; i++) {
        if (!l->members[i].asked || clock_ticks() < l->members[i].late_ms) continue;
        l->members[i].asked = false;
        dsdn_carry_cancel(l->carrier, i);
        *member = i;
        *why = "the request timed out";
        return true;
    }
    return false;
}

static const char *why_none(struct layer *l, const struct dsdn_http_answer *a)
{
    if (a->end != DSDN_HTTP_ANSWERED) return dsdn_http_end_text(a->end);
    if (a->status == 200) return NULL;
    if (a->status == 404) return "there is no emergency store at this URL";
    snprintf(l->why, sizeof l->why, "it responded with HTTP status %ld", (long)a->status);
    return l->why;
}

static bool next_of_store(struct layer *l, uint32_t *member, struct dsdn_view *frame, const char **why)
{
    struct dsdn_http_answer a;
    bool any = false;
    for (uint32_t i = 0; i < l->cnt; i++) any = any || l->members[i].asked;
    if (any) (void)dsdn_http_run(l->http, 0, NULL);
    for (uint32_t i = 0; i < l->cnt; i++) {
        struct member *m = &l->members[i];
        if (!m->asked || !dsdn_http_done(m->call, &a)) continue;
        m->asked = false;
        l->call = m->call;
        m->call = NULL;
        *member = i;
        *frame = a.body;
        *why = why_none(l, &a);
        return true;
    }
    return false;
}

bool layer_next(struct layer *l, uint32_t *member, struct dsdn_view *frame, const char **why)
{
    release(l);
    *frame = (struct dsdn_view){NULL, 0};
    return l->quorum ? next_of_quorum(l, member, frame, why) : next_of_store(l, member, frame, why);
}
