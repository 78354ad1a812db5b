#include "products/storage/gateway/site_private.h"

#include "net/address.h"
#include "products/storage/gateway/gzip_cache.h"
#include "products/storage/gateway/limit.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

enum {
    PATIENCE_MS = 20000,
    SWEEP_MS = 250,
    ENTRY_MAX = 1 << 20,  /* enough for an object of 10,000 parts */
    INDEX_MAX = 4 << 20,  /* bytes of index that one request may have decoded */
    SHARES = 4096,
    /* What a request is charged for: itself, and the buffers of its download and of the server. */
    CHARGE_MIN = 16 << 10,
    DOWNLOAD_BUFFER = 64 << 10,
    SERVER_BUFFER = 256 << 10,
    CHARGE_FIRST = 2 * CHARGE_MIN + DOWNLOAD_BUFFER + SERVER_BUFFER,
};

enum phase { QUEUED, FINDING, GATHERING /* the whole file, to compress it */, READING, ENDED };

struct site_get {
    struct sites *sites;
    TAILQ_ENTRY(site_get) link;
    struct site_ask ask;
    enum phase phase;
    bool told, broken;
    bool waits;        /* for room or for nodes, as opposed to its client */
    uint64_t since_ms; /* when that wait began */
    uint64_t charge, *share;

    struct bucket_id id;
    uint8_t root[32];
    struct bucket *bucket;
    enum site_candidate candidate;
    uint64_t index_bytes;
    struct bucket_entry *entry;
    struct bucket_download *download;
    struct dsdn_view ready; /* of the download, and not yet handed out */
    uint64_t left;          /* bytes of the body behind those */
    struct site_answer answer;

    uint8_t gzip_key[32], *gathered;
    size_t gathered_len;
    struct gzip_file *gzip;
};

struct sites {
    struct sites_options options;
    struct space *space;
    struct gzip_cache *compressed;
    struct dsdn_limit *limit; /* NULL: none */
    TAILQ_HEAD(, site_get) gets;
    bool has_more_room;
    uint64_t sweep_ms;
    struct dsdn_gateway_counts counts;
    uint64_t shares[SHARES]; /* charges, by a hash of the address */
};

/* ---- memory ---- */

static void set_charge(struct site_get *get, uint64_t charge)
{
    struct sites *s = get->sites;
    s->has_more_room |= charge < get->charge;
    s->counts.memory += charge - get->charge;
    *get->share += charge - get->charge;
    get->charge = charge;
}

/* An address that has other requests open gets no more than stays free. */
static bool try_charge(struct site_get *get, uint64_t charge)
{
    const struct sites *s = get->sites;
    uint64_t most = s->options.memory_max / 2, taken = s->counts.memory - get->charge + charge, others = *get->share - get->charge;
    if (charge > get->charge && (taken > most || (s->limit && others && others + charge > most - taken))) return false;
    set_charge(get, charge);
    return true;
}

static uint64_t min64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t entry_memory(const struct bucket_entry *e)
{
    uint64_t bytes = e->key.len + e->attribute_cnt * sizeof *e->attributes + e->extent_cnt * sizeof *e->extents;
    for (uint32_t i = 0; i < e->attribute_cnt; i++) bytes += strlen(e->attributes[i].name) + strlen(e->attributes[i].value);
    for (uint32_t i = 0; i < e->extent_cnt; i++) bytes += e->extents[i].note.len + e->extents[i].span_cnt * sizeof(struct bucket_span);
    return bytes;
}

/* ---- a request ---- */

static void end(struct site_get *get)
{
    get->phase = ENDED;
    get->told = true;
    get->waits = false;
}

static void fail(struct site_get *get, enum site_refusal why, uint32_t retry_s)
{
    get->broken = get->told;
    get->sites->counts.broken += get->broken;
    get->sites->counts.refused += why == SITE_RATE || why == SITE_BUSY;
    if (!get->told) site_refuse(&get->answer, why, retry_s);
    end(get);
}

static void fail_reading(struct site_get *get, int rc)
{
    bool absent = rc == DSDN_E_IO || rc == DSDN_E_INCOMPLETE;
    fail(get, rc == DSDN_E_NO_MEMORY ? SITE_BUSY : absent ? SITE_NO_HOLDER : SITE_DAMAGED, 0);
}

static void redirect(struct site_get *get, const char *path)
{
    site_redirect(&get->answer, path, get->ask.query);
    end(get);
}

static void admit(struct site_get *get, uint64_t now_ms)
{
    const struct bucket_remote *remote = get->sites->options.remote;
    struct remote_head head;
    if (!try_charge(get, CHARGE_FIRST)) return;
    if (!remote->head(remote->self, &get->id, &head)) {
        fail(get, SITE_NO_SITE, 0);
        return;
    }
    memcpy(get->root, head.root, 32);
    get->phase = FINDING;
    get->since_ms = now_ms;
}

/* NOT_FOUND also for what is not served. */
static int find_candidate(struct site_get *get, struct dsdn_error *error)
{
    const struct site_ask *ask = &get->ask;
    char key[SITE_KEY_CAP];
    if ((get->candidate != SITE_THE_FILE && ask->exact) || !site_path_key(ask->path, get->candidate, key)) return DSDN_E_NOT_FOUND;
    if (get->candidate == SITE_APP_PAGE && !site_path_is_route(ask->path, ask->accept, ask->destination)) return DSDN_E_NOT_FOUND;
    if (!get->ask.exact && !site_serves_key(key)) return DSDN_E_NOT_FOUND;
    uint64_t before = space_index_bytes(get->sites->space);
    int rc = bucket_get(get->bucket, bucket_key_of(key), &get->entry, error);
    get->index_bytes += space_index_bytes(get->sites->space) - before;
    if (!rc && site_serves_entry(get->entry)) return DSDN_OK;
    if (!rc) free(get->entry);
    get->entry = NULL;
    return rc ? rc : DSDN_E_NOT_FOUND;
}

static bool try_charge_buffers(struct site_get *get, uint64_t body)
{
    return try_charge(get, CHARGE_MIN + entry_memory(get->entry) + min64(get->entry->size, DOWNLOAD_BUFFER) + body);
}

static void end_download(struct site_get *get)
{
    bucket_download_free(get->download);
    free(get->gathered);
    get->download = NULL;
    get->gathered = NULL;
}

/* A request pays for its compressed file, which it may hold for longer than the cache does.  Returns the length, or 0 if it has none. */
static size_t keep_gzip(struct site_get *get)
{
    size_t len = get->gzip ? get->gzip->len : 0;
    if (len && try_charge_buffers(get, len + min64(len, SERVER_BUFFER))) return len;
    gzip_file_release(get->gzip);
    get->gzip = NULL;
    return 0;
}

static void begin_body(struct site_get *get)
{
    const struct site_answer *a = &get->answer;
    size_t gzip_len = keep_gzip(get);
    site_describe(&get->answer, &get->ask, get->entry, get->candidate, gzip_len);
    uint64_t len = a->http.len;
    int rc;
    if (!try_charge_buffers(get, gzip_len + min64(len, SERVER_BUFFER))) {
        fail(get, SITE_BUSY, 0);
    } else if (!len || get->ask.http.head) {
        end(get);
    } else if (get->gzip) {
        get->ready = (struct dsdn_view){get->gzip->bytes, gzip_len};
        get->phase = READING;
        get->told = true;
        get->waits = false;
    } else if ((rc = bucket_download_new(get->bucket, get->entry, a->from, len, &get->download, NULL))) {
        fail_reading(get, rc);
    } else {
        get->left = len;
        get->phase = READING;
    }
}

/* False: the compressed file is in the cache, or is not wanted, or costs too much now. */
static bool begin_gathering(struct site_get *get, uint64_t now_ms)
{
    struct gzip_cache *cache = get->sites->compressed;
    uint64_t size = get->entry->size;
    if (!site_wants_gzip(&get->ask, get->entry) || !gzip_cache_key(cache, &get->id, get->entry, get->gzip_key)) return false;
    if ((get->gzip = gzip_cache_find(cache, get->gzip_key))) return false;
    if (!try_charge_buffers(get, size) || !gzip_cache_admit(cache, size, now_ms)) return false;
    if (!(get->gathered = malloc((size_t)size)) || bucket_download_new(get->bucket, get->entry, 0, size, &get->download, NULL)) {
        end_download(get);
        return false;
    }
    get->phase = GATHERING;
    return true;
}

static void gather(struct site_get *get, uint64_t now_ms)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_view piece;
    int rc;
    while (!(rc = bucket_download_read(get->download, &piece, &error)) && piece.len) {
        memcpy(get->gathered + get->gathered_len, piece.bytes, piece.len);
        get->gathered_len += piece.len;
        get->since_ms = now_ms;
    }
    if (rc == DSDN_E_AGAIN) return;
    if (!rc) get->gzip = gzip_cache_add(get->sites->compressed, get->gzip_key, (struct dsdn_view){get->gathered, get->gathered_len});
    end_download(get);
    if (rc)
        fail_reading(get, rc);
    else
        begin_body(get);
}

static void find(struct site_get *get, uint64_t now_ms)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = get->bucket ? DSDN_OK : space_visit(get->sites->space, &get->id, get->root, &get->bucket, &error);
    while (get->bucket && get->candidate < SITE_CANDIDATES && get->index_bytes <= INDEX_MAX && (rc = find_candidate(get, &error)) == DSDN_E_NOT_FOUND)
        get->candidate++;
    if (get->index_bytes > INDEX_MAX || rc == DSDN_E_TOO_LARGE)
        fail(get, SITE_COSTLY, 0);
    else if (rc == DSDN_E_NOT_FOUND)
        fail(get, get->bucket ? SITE_NO_FILE : SITE_NO_SITE, 0);
    else if (rc && rc != DSDN_E_AGAIN)
        fail_reading(get, rc);
    else if (!rc && (get->candidate == SITE_ITS_INDEX || (get->candidate == SITE_ITS_PAGE && site_path_is_folder(get->ask.path))))
        redirect(get, get->ask.path);
    else if (!rc && !begin_gathering(get, now_ms))
        begin_body(get);
}

/* The status goes out with the first bytes.  After that a failed fetch is tried again, because an error can no longer be sent. */
static void read_on(struct site_get *get)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = bucket_download_read(get->download, &get->ready, &error);
    if (rc == DSDN_E_AGAIN || (rc == DSDN_E_IO && get->told)) return;
    if (rc) {
        fail_reading(get, rc);
        return;
    }
    get->left -= get->ready.len;
    get->told = true;
    get->waits = false;
}

/* Errors and redirects hold no memory while their clients read them. */
static void release_unused(struct site_get *get)
{
    if (get->phase != ENDED || (get->entry && !get->answer.http.code && !get->answer.location)) return;
    end_download(get);
    free(get->entry);
    get->entry = NULL;
    set_charge(get, 0);
}

static void advance(struct site_get *get, uint64_t now_ms)
{
    if (get->phase == QUEUED) admit(get, now_ms);
    if (get->phase == FINDING) find(get, now_ms);
    if (get->phase == GATHERING) gather(get, now_ms);
    if (get->phase == READING && !get->gzip) read_on(get);
    if (get->waits && now_ms - get->since_ms >= get->sites->options.patience_ms) fail(get, get->phase == QUEUED ? SITE_BUSY : SITE_SLOW, 0);
    release_unused(get);
}

static void begin(struct site_get *get, uint64_t now_ms)
{
    static const enum site_refusal refusals[] = {[SITE_UNKNOWN] = SITE_NO_SITE, [SITE_DENIED] = SITE_IS_DENIED, [SITE_UNLAWFUL] = SITE_IS_UNLAWFUL};
    const struct sites *s = get->sites;
    enum site_standing standing;
    uint32_t wait_s;
    char hex[65];
    if (s->limit && !dsdn_limit_take(s->limit, get->ask.http.address, now_ms, &wait_s)) {
        fail(get, SITE_RATE, wait_s);
    } else if ((standing = s->options.find(s->options.self, get->ask.http.name, &get->id)) != SITE_PUBLIC) {
        fail(get, refusals[standing], 0);
    } else if (!get->ask.path) {
        dsdn_hex_encode(get->ask.http.name, 32, hex);
        redirect(get, hex);
    } else {
        advance(get, now_ms);
    }
}

struct site_get *sites_get(struct sites *s, const struct site_ask *ask, uint64_t now_ms)
{
    struct site_get *get = malloc(sizeof *get);
    if (!get) return NULL;
    uint64_t hash = dsdn_address_network(ask->http.address) * (s->options.seed | 1);
    *get = (struct site_get){.sites = s, .ask = *ask, .waits = true, .since_ms = now_ms, .share = &s->shares[hash / (UINT64_MAX / SHARES + 1)]};
    TAILQ_INSERT_TAIL(&s->gets, get, link);
    s->counts.requests++;
    s->counts.open++;
    begin(get, now_ms);
    return get;
}

void site_get_free(struct site_get *get)
{
    if (!get) return;
    set_charge(get, 0);
    get->sites->counts.open--;
    TAILQ_REMOVE(&get->sites->gets, get, link);
    end_download(get);
    gzip_file_release(get->gzip);
    bucket_release(get->bucket);
    free(get->entry);
    free(get->answer.location);
    free(get);
}

const struct dsdn_gateway_answer *site_get_answer(const struct site_get *get)
{
    return get->told ? &get->answer.http : NULL;
}

ssize_t site_get_read(struct site_get *get, uint8_t *out, size_t cap, uint64_t now_ms)
{
    size_t done = 0;
    while (done < cap && get->phase == READING && !get->waits && (get->ready.len || get->left)) {
        if (!get->ready.len) {
            get->waits = true;
            get->since_ms = now_ms;
            advance(get, now_ms);
            continue;
        }
        size_t len = (size_t)min64(cap - done, get->ready.len);
        memcpy(out + done, get->ready.bytes, len);
        get->ready = (struct dsdn_view){get->ready.bytes + len, get->ready.len - len};
        done += len;
    }
    get->sites->counts.bytes += done;
    return done ? (ssize_t)done : get->broken ? DSDN_GET_BREAK : DSDN_GET_WAIT;
}

/* ---- all requests ---- */

void sites_step(struct sites *s, uint64_t now_ms)
{
    bool all = space_step(s->space, now_ms, 0) || now_ms >= s->sweep_ms;
    if (!all && !s->has_more_room) return;
    if (all) s->sweep_ms = now_ms + SWEEP_MS;
    s->has_more_room = false;
    for (struct site_get *get = TAILQ_FIRST(&s->gets); get; get = TAILQ_NEXT(get, link)) {
        if (!get->waits || (!all && get->phase != QUEUED)) continue;
        advance(get, now_ms);
        if (!get->waits) s->options.more(s->options.self, get->ask.http.user);
    }
}

int sites_open(const struct sites_options *options, struct sites **sites, struct dsdn_error *error)
{
    const struct space_options space = {.io = &dsdn_io_system,
                                        .remote = options->remote,
                                        .genesis = options->genesis,
                                        .reader = options->reader,
                                        .memory_max = options->memory_max / 2,
                                        .entry_max = ENTRY_MAX};
    struct sites *s = calloc(1, sizeof *s);
    *sites = NULL;
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for sites");
    s->options = *options;
    if (!s->options.patience_ms) s->options.patience_ms = PATIENCE_MS;
    TAILQ_INIT(&s->gets);
    int rc = space_open(&space, &s->space, error);
    if (!rc && !(s->compressed = gzip_cache_new(options->memory_max / 4, options->seed)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for sites");
    if (!rc && options->rate && !(s->limit = dsdn_limit_new((uint32_t)min64((uint64_t)options->rate * SITE_RATE_FACTOR, UINT32_MAX), options->seed)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for sites");
    if (rc)
        sites_close(s);
    else
        *sites = s;
    return rc;
}

void sites_close(struct sites *s)
{
    if (!s) return;
    space_close(s->space);
    gzip_cache_free(s->compressed);
    free(s->limit);
    free(s);
}

enum site_standing sites_head(const struct sites *s, const uint8_t key[32], uint8_t root[32])
{
    const struct bucket_remote *remote = s->options.remote;
    struct bucket_id id;
    struct remote_head head;
    enum site_standing standing = s->options.find(s->options.self, key, &id);
    if (standing != SITE_PUBLIC) return standing;
    if (!remote->head(remote->self, &id, &head)) return SITE_UNKNOWN;
    memcpy(root, head.root, 32);
    return SITE_PUBLIC;
}

void sites_counts(const struct sites *s, struct dsdn_gateway_counts *counts)
{
    *counts = s->counts;
}
