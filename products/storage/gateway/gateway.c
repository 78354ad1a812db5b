#include "products/storage/gateway/private.h"

#include "net/address.h"
#include "roles/blocklist/queries.h"
#include "roles/storage/queries.h"

#include <stdio.h>
#include <stdlib.h>

enum { MEMORY_MAX = 512 << 20, PATIENCE_MS = 20000 };

#define FOR_FILES  "public, max-age=3600" /* owners may delete; then a 304 is cheap */
#define FOR_ERRORS "public, max-age=5"    /* what is not there may come at any moment */

/* ---- refusals ---- */

static const struct {
    uint16_t status;
    uint16_t retry_s; /* 0: another try tells the same */
    const char *code, *message;
} refusals[REFUSAL_CNT] = {
    [REFUSED_UNKNOWN] = {404, 0, "NOT_FOUND", "the network has no such file"},
    [REFUSED_DELETED] = {410, 0, "DELETED", "the file was deleted by its owner"},
    [REFUSED_PRIVATE] = {403, 0, "PRIVATE_OBJECT",
                         "the file is encrypted; its owner can download it with `dsdn get`"},
    [REFUSED_DENIED] = {410, 0, "DENIED", "this gateway does not serve the file"},
    [REFUSED_LAW] = {451, 0, "UNLAWFUL", "this gateway may not serve the file"},
    [REFUSED_MATCH] = {412, 0, "CHANGED", "the file does not match If-Match"},
    [REFUSED_RANGE] = {416, 0, "RANGE", "the range starts after the end of the file"},
    [REFUSED_RATE] = {429, 1, "RATE", "too many requests from this address in one minute"},
    [REFUSED_MEMORY] = {503, 5, "BUSY", "too many files are being read; try again"},
    [REFUSED_NO_FILE] = {502, 0, "NO_FILE", "the stored data is not a readable file"},
    [REFUSED_HOLDERS] = {502, 10, "NO_HOLDER", "no node that stores the file returned it"},
    [REFUSED_SLOW] = {504, 10, "SLOW", "the nodes that store the file did not respond in time"}};

static void header(struct dsdn_get *get, const char *name, const char *value)
{
    struct dsdn_gateway_answer *a = &get->answer;
    uint32_t i = 0;
    while (a->headers[i].name) i++;
    a->headers[i].name = name;
    a->headers[i].value = value;
}

static void refuse(struct dsdn_get *get, enum refusal why, uint32_t retry_s)
{
    struct dsdn_gateway_answer *a = &get->answer;
    *a = (struct dsdn_gateway_answer){.status = refusals[why].status, .code = refusals[why].code};
    snprintf(a->message, sizeof a->message, "%s", refusals[why].message);
    /* A cache goes by the URL, so it must not keep what depends on one client's headers or address. */
    bool personal = why == REFUSED_MATCH || why == REFUSED_RANGE || why == REFUSED_RATE;
    header(get, "Cache-Control", refusals[why].status < 500 && !personal ? FOR_ERRORS : "no-store");
    if (retry_s) {
        snprintf(get->retry, sizeof get->retry, "%u", retry_s);
        header(get, "Retry-After", get->retry);
    }
    if (why == REFUSED_RANGE) header(get, "Content-Range", get->range);
    get->g->counts.refused += why == REFUSED_RATE || why == REFUSED_MEMORY;
    get->told = true;
}

static void tell(const struct dsdn_get *get)
{
    const struct dsdn_gateway *g = get->g;
    if (!g->asked) g->o.more(g->o.self, get->ask.user);
}

void get_failed(struct dsdn_get *get, enum refusal why, uint32_t index)
{
    const struct dsdn_state *s = get->g->o.state(get->g->o.self);
    uint32_t object = dsdn_object_find(s, get->object);
    uint32_t chunk = object == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_chunk(s, object, index);
    char zones[200] = "";
    if (get->broken) return;
    get->broken = true; /* nothing more is fetched */
    if (get->told) {
        get->g->counts.broken++;
    } else {
        refuse(get, why, refusals[why].retry_s);
        if (chunk != DSDN_NO_ROW && refusals[why].retry_s) dsdn_find_zones(s, chunk, zones, sizeof zones);
        size_t at = strlen(get->answer.message);
        snprintf(get->answer.message + at, sizeof get->answer.message - at, "%s%s",
                 *zones ? "; zones tried: " : "", zones);
    }
    tell(get);
}

/* ---- the file ---- */

/* Which bytes are wanted; false: there are none. */
static bool choose(struct dsdn_get *get)
{
    const struct dsdn_gateway_ask *ask = &get->ask;
    uint64_t size = get->head->file.size, from = 0, len = size;
    bool ranges = !ask->head && (!ask->if_range || strcmp(ask->if_range, get->tag) == 0);
    enum dsdn_http_range range = dsdn_http_range(ranges ? ask->range : NULL, size, &from, &len);
    if (range == DSDN_RANGE_BEHIND) {
        snprintf(get->range, sizeof get->range, "bytes */%llu", (unsigned long long)size);
        return false;
    }
    get->answer.status = range == DSDN_RANGE_PART ? 206 : 200;
    get->answer.len = len;
    get->at = get->asked = from;
    get->end = from + (ask->head ? 0 : len);
    get->whole = get->head->file.chunk_bytes && !ask->head && len == size;
    if (get->whole) {
        body_roots(get, get->roots);
        /* The roots do not determine what is decoded, because that depends on the pieces that are chosen. */
        get->known = get->head->proven && !get->head->file.erasure.data && dsdn_equal32(get->roots, get->head->roots);
    }
    if (range == DSDN_RANGE_PART) {
        snprintf(get->range, sizeof get->range, "bytes %llu-%llu/%llu", (unsigned long long)from,
                 (unsigned long long)(from + len - 1), (unsigned long long)size);
        header(get, "Content-Range", get->range);
    }
    return true;
}

/* What a 304 has too. */
static void describe(struct dsdn_get *get)
{
    header(get, "ETag", get->tag);
    header(get, "Cache-Control", FOR_FILES);
}

/* Raises the request's reservation to `bytes`, if there is room.  Where addresses are counted, one gets no
 * more than stays free for all others, however slowly it reads. */
static bool reserve(struct dsdn_get *get, uint64_t bytes)
{
    struct dsdn_gateway *g = get->g;
    if (bytes <= get->promised) return true;
    uint64_t own = 0, taken = g->promised - get->promised + bytes, most = g->o.memory_max / 2;
    uint64_t from = dsdn_address_network(get->ask.address);
    if (taken > most) return false;
    for (const struct dsdn_get *other = g->gets; g->limit && other; other = other->next)
        if (other != get && dsdn_address_network(other->ask.address) == from) own += other->promised;
    if (own && own + bytes > most - taken) return false;
    g->promised = taken;
    get->promised = bytes;
    return true;
}

static void answer(struct dsdn_get *get, uint64_t now_ms)
{
    const struct dsdn_file *f = &get->head->file;
    /* The file may need more memory than its declaration in the log implies. */
    if (!reserve(get, f->chunk_bytes ? DSDN_LEAF_BYTES : get->head->len)) {
        head_drop(get->head);
        get->head = NULL;
        refuse(get, REFUSED_MEMORY, refusals[REFUSED_MEMORY].retry_s);
        return;
    }
    if (!choose(get)) {
        refuse(get, REFUSED_RANGE, 0);
        return;
    }
    describe(get);
    header(get, "Accept-Ranges", "bytes");
    header(get, "X-Content-Type-Options", "nosniff");
    if (dsdn_http_type_of(f->name, f->type, get->type)) header(get, "Content-Security-Policy", "sandbox");
    dsdn_http_save(f->name, get->ask.save, get->save);
    header(get, "Content-Disposition", get->save);
    get->answer.type = get->type;
    dsdn_sha256_init(&get->hash);
    get->told = get->at == get->end || !f->chunk_bytes; /* else the first bytes are waited for */
    if (!get->told) body_more(get, now_ms);
}

void get_head(struct dsdn_get *get, uint8_t *bytes, uint32_t len, uint64_t now_ms)
{
    if (head_keep(get->g, get->content, bytes, len, get->chunks, &get->head, NULL)) {
        get_failed(get, REFUSED_NO_FILE, 0);
        return;
    }
    answer(get, now_ms);
    if (get->told && !get->broken) tell(get);
}

void get_moved(struct dsdn_get *get)
{
    const uint8_t *bytes;
    if (!body_ready(get, &bytes)) return;
    get->told = true;
    tell(get);
}

/* ---- the request ---- */

static int by_name(const void *a, const void *b)
{
    return memcmp(a, ((const struct dsdn_gateway_denied *)b)->name, 32);
}

const struct dsdn_gateway_denied *dsdn_gateway_denied(const struct dsdn_gateway *g, const uint8_t name[32])
{
    return g->denied_cnt ? bsearch(name, g->denied, g->denied_cnt, sizeof *g->denied, by_name) : NULL;
}

/* What the log says of the name; REFUSAL_CNT: it is a public file, and needs *memory bytes. */
static enum refusal look(struct dsdn_get *get, uint64_t *memory)
{
    static const enum refusal refused[] = {[DSDN_FOUND_NOTHING] = REFUSED_UNKNOWN,
                                           [DSDN_FOUND_DELETED] = REFUSED_DELETED,
                                           [DSDN_FOUND_PRIVATE] = REFUSED_PRIVATE};
    const struct dsdn_gateway *g = get->g;
    const struct dsdn_state *s = g->o.state(g->o.self);
    const struct dsdn_gateway_denied *no = dsdn_gateway_denied(g, get->ask.name);
    uint32_t row = DSDN_NO_ROW;
    if (dsdn_hash_blocked(s, get->ask.name)) return REFUSED_LAW;
    enum dsdn_found found = no ? DSDN_FOUND_NOTHING : dsdn_find_file(s, get->ask.name, get->ask.owner, &row);
    if (found == DSDN_FOUND_FILE) {
        const struct dsdn_row_object *o = dsdn_object_at(s, row);
        memcpy(get->object, o->object, 32);
        const struct dsdn_row_chunk *first = dsdn_chunk_at(s, dsdn_query_chunk(s, row, 0));
        memcpy(get->content, dsdn_chunk_content(first), 32);
        if (dsdn_hash_blocked(s, get->content) || dsdn_hash_blocked(s, o->object) || dsdn_hash_blocked(s, o->root)) return REFUSED_LAW;
        get->life = o->life;
        get->declared_ms = o->declared_ms;
        get->chunks = o->chunk_count;
        /* The size of the object is only its owner's claim. */
        *memory = first->size <= DSDN_FILE_MANIFEST_MAX ? first->size : 0;
        if (o->chunk_count > (first->ec_k ? first->ec_n : 1u) && *memory < DSDN_LEAF_BYTES)
            *memory = DSDN_LEAF_BYTES;
        no = dsdn_gateway_denied(g, get->content); /* it has more than one name */
        if (!no) no = dsdn_gateway_denied(g, o->object);
        if (!no) no = dsdn_gateway_denied(g, o->root);
    }
    if (no) return no->law ? REFUSED_LAW : REFUSED_DENIED;
    return found == DSDN_FOUND_FILE ? REFUSAL_CNT : refused[found];
}

bool dsdn_gateway_admit(struct dsdn_gateway *g, const uint8_t address[16], uint64_t now_ms, uint32_t *wait_s)
{
    return !g->limit || dsdn_limit_take(g->limit, address, now_ms, wait_s);
}

static void begin(struct dsdn_get *get, uint64_t now_ms)
{
    struct dsdn_gateway *g = get->g;
    const struct dsdn_gateway_ask *ask = &get->ask;
    uint32_t wait_s;
    if (!dsdn_gateway_admit(g, ask->address, now_ms, &wait_s)) {
        refuse(get, REFUSED_RATE, wait_s);
        return;
    }
    uint64_t memory = 0;
    enum refusal why = look(get, &memory);
    if (why != REFUSAL_CNT) {
        refuse(get, why, 0);
        return;
    }
    get->tag[0] = '"';
    dsdn_hex_encode(get->content, 32, get->tag + 1);
    memcpy(get->tag + 65, "\"", 2);
    if (ask->if_match && !dsdn_http_has_tag(ask->if_match, get->tag, false)) {
        refuse(get, REFUSED_MATCH, 0);
    } else if (ask->if_none_match && dsdn_http_has_tag(ask->if_none_match, get->tag, true)) {
        get->head = head_find(g, get->content);
        get->answer.status = 304;
        get->answer.size = get->head ? get->head->file.size : DSDN_GET_SIZE_UNKNOWN;
        get->told = true;
        describe(get);
    } else if (!reserve(get, memory)) {
        refuse(get, REFUSED_MEMORY, refusals[REFUSED_MEMORY].retry_s);
    } else {
        get->head = head_find(g, get->content);
        if (get->head)
            answer(get, now_ms);
        else
            body_begin(get, now_ms);
    }
}

struct dsdn_get *dsdn_gateway_get(struct dsdn_gateway *g, const struct dsdn_gateway_ask *ask, uint64_t now_ms)
{
    struct dsdn_get *get = calloc(1, sizeof *get);
    if (!get) return NULL;
    get->g = g;
    get->ask = *ask;
    get->next = g->gets;
    if (g->gets) g->gets->previous = get;
    g->gets = get;
    g->counts.requests++;
    g->counts.open++;
    g->asked = true;
    begin(get, now_ms);
    g->asked = false;
    return get;
}

void dsdn_get_free(struct dsdn_get *get)
{
    if (!get) return;
    struct dsdn_gateway *g = get->g;
    body_free(get);
    head_drop(get->head);
    g->promised -= get->promised;
    g->counts.open--;
    if (get->next) get->next->previous = get->previous;
    if (get->previous)
        get->previous->next = get->next;
    else
        g->gets = get->next;
    free(get);
}

const struct dsdn_gateway_answer *dsdn_get_answer(const struct dsdn_get *get)
{
    return get->told ? &get->answer : NULL;
}

/* The last bytes of a whole file go when all of it has the hash that its first chunk names, or is what had it
 * before: each leaf was checked against its root. */
static bool right(struct dsdn_get *get, const uint8_t *bytes, uint32_t len)
{
    uint8_t hash[32];
    if (!get->whole) return true;
    if (!get->known) dsdn_sha256_update(&get->hash, bytes, len);
    if (get->at + len < get->end) return true;
    body_roots(get, hash);
    bool same = dsdn_equal32(hash, get->roots); /* else the log names other chunks meanwhile */
    if (get->known) return same;
    dsdn_sha256_final(&get->hash, hash);
    if (!dsdn_equal32(hash, get->head->file.hash)) return false;
    get->head->proven = same;
    memcpy(get->head->roots, get->roots, 32);
    return true;
}

ssize_t dsdn_get_read(struct dsdn_get *get, uint8_t *out, size_t cap, uint64_t now_ms)
{
    const uint8_t *bytes = NULL;
    uint32_t len = body_ready(get, &bytes);
    if (!len) return get->broken ? DSDN_GET_BREAK : DSDN_GET_WAIT;
    if (len > cap) len = (uint32_t)cap;
    if (!right(get, bytes, len)) {
        get->g->counts.broken++;
        get->broken = true;
        body_free(get);
        return DSDN_GET_BREAK;
    }
    memcpy(out, bytes, len);
    get->g->counts.bytes += len;
    get->g->asked = true;
    body_took(get, len, now_ms);
    get->g->asked = false;
    return (ssize_t)len;
}

/* ---- the whole ---- */

struct dsdn_gateway *dsdn_gateway_new(const struct dsdn_gateway_options *options)
{
    struct dsdn_gateway *g = calloc(1, sizeof *g);
    if (!g) return NULL;
    g->o = *options;
    if (!g->o.memory_max) g->o.memory_max = MEMORY_MAX;
    if (!g->o.patience_ms) g->o.patience_ms = PATIENCE_MS;
    if (g->o.rate && !(g->limit = dsdn_limit_new(g->o.rate, g->o.seed))) {
        free(g);
        return NULL;
    }
    return g;
}

void dsdn_gateway_free(struct dsdn_gateway *g)
{
    if (!g) return;
    heads_free(g);
    free(g->limit);
    free(g);
}

void dsdn_gateway_deny(struct dsdn_gateway *g, const struct dsdn_gateway_denied *list, uint32_t cnt)
{
    g->denied = list;
    g->denied_cnt = cnt;
}

void dsdn_gateway_take(struct dsdn_gateway *g, const struct dsdn_client_out *out, uint64_t now_ms)
{
    (void)g;
    /* Evidence may come after its fetch was stopped. */
    if (out->what == DSDN_CLIENT_LEAF || out->what == DSDN_CLIENT_DONE) body_take(out->user, out, now_ms);
}

void dsdn_gateway_step(struct dsdn_gateway *g, uint64_t now_ms)
{
    for (struct dsdn_get *get = g->gets, *next; get; get = next) {
        next = get->next;
        body_step(get, now_ms);
    }
}

void dsdn_gateway_counts(const struct dsdn_gateway *g, struct dsdn_gateway_counts *counts)
{
    *counts = g->counts;
    counts->memory = g->memory + g->heads_len;
}
