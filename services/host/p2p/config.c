#include "services/host/p2p/config.h"

#include "adapters/p2p/discovery.h"
#include "adapters/primary.h"
#include "log/array.h"
#include "log/io.h"
#include "log/suggest.h"
#include "log/text/number.h"
#include "services/host/p2p/p2p.h"
#include "services/host/p2p/toml.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

enum kind { TEXT, WORD, NUMBER, LIST, WORDS, KEYS, DAYS, RATE, HASH, HEADER, TIME, CHECKPOINT, SIGNERS };

enum { SETTINGS = CONFIG_SETTINGS, SHARED = CONFIG_SETTINGS | CONFIG_NETWORK, ALL = SHARED | CONFIG_ADDED };

#define AT(field) offsetof(struct config, field)

/* In the order in which they are written. */
static const struct key {
    const char *table, *name;
    unsigned files;
    enum kind kind;
    size_t offset;
    uint32_t most;        /* of a number, whose least is 1; of a string's bytes */
    const char *expected; /* NULL: it follows from the kind */
    const char *example;  /* for a key that is not set; NULL: it is left out */
} keys[] = {
    {"bootstrap", "role", SETTINGS, WORD, AT(role), 0, "\"storage-compute\", \"validator\", \"coordinator\", \"bootstrap\" or \"none\"", NULL},
    {"bootstrap", "node_class", SETTINGS, WORD, AT(node_class), 0, "\"reguler\" or \"datacenter\"", NULL},
    {"bootstrap", "port", SETTINGS, NUMBER, AT(port), UINT16_MAX, NULL, NULL},
    {"bootstrap", "network_id", SHARED, TEXT, AT(network_id), NETWORK_NAME_CAP - 1, NULL, NULL},
    {"bootstrap", "dns_seeds", ALL, LIST, AT(dns_seeds), 0, "an array of strings", "[]"},
    {"bootstrap", "static_peers", ALL, LIST, AT(static_peers), 0, "an array of strings", "[]"},
    {"bootstrap", "peers_file", SETTINGS, TEXT, AT(peers_file), 255, NULL, "\"peers.dat\""},
    {"bootstrap", "max_outbound_connections", SETTINGS, NUMBER, AT(outbound_max), 64, NULL, "8"},
    {"bootstrap", "max_inbound_connections", SETTINGS, NUMBER, AT(inbound_max), 10000, NULL, "125"},
    {"bootstrap", "dns_resolve_timeout_secs", SETTINGS, NUMBER, AT(dns_s), 600, NULL, "10"},
    {"bootstrap", "peer_connect_timeout_secs", SETTINGS, NUMBER, AT(connect_s), 600, NULL, "5"},
    {"network", "genesis", SHARED, HASH, AT(genesis), 0, "a string of 64 hex digits", NULL},
    {"network", "trusted_header", SHARED, HEADER, AT(header), 0, "\"HEIGHT:HASH\"", NULL},
    {"network", "trusted_header_time_ms", SHARED, TIME, AT(header.time_ms), 0, "a Unix time in milliseconds", NULL},
    {"network", "checkpoint", SHARED, CHECKPOINT, AT(checkpoint), 0, "\"SEQUENCE:ROOT\"", NULL},
    {"network", "validators", SHARED, KEYS, AT(validators), 0, "an array of public keys, each a string of 64 hex digits", NULL},
    {"network", "signers", SHARED, SIGNERS, AT(signers), 0, "an array of at most 24 strings \"WEIGHT:KEY\", with weights from 1 to 65535", NULL},
    {"network", "signers_batches", SHARED, TIME, AT(signers.batches), 0, "a number of batches", NULL},
    {"network", "signers_time_ms", SHARED, TIME, AT(signers.time_ms), 0, "a Unix time in milliseconds", NULL},
    {"peers", "host", SETTINGS, TEXT, AT(host), 255, NULL, "\"*\""},
    {"peers", "address", SETTINGS, TEXT, AT(address), TICKET_ADDRESS_CAP - 1, NULL, NULL},
    {"peers", "transports", SETTINGS, WORDS, AT(transports), 0, "an array of \"tcp\", \"quic\", \"websocket\" or \"relay\"",
     "[\"tcp\", \"quic\", \"websocket\", \"relay\"]"},
    {"peers", "mdns", SETTINGS, WORD, AT(mdns), 0, "\"auto\", \"on\" or \"off\"", "\"auto\""},
    {"peers", "port_mapping", SETTINGS, WORD, AT(port_mapping), 0, "\"auto\", \"on\" or \"off\"", "\"auto\""},
    {"peers", "history", SETTINGS, DAYS, AT(history_days), CONFIG_DAYS_MAX, "a number of days from 1 to 36500, or \"all\"", NULL},
    {"peers", "serve_mbit", SETTINGS, NUMBER, AT(serve_mbit), CONFIG_RATE_MAX, NULL, "50"},
    {"peers", "relay_mbit", SETTINGS, RATE, AT(relay_mbit), CONFIG_RATE_MAX, "a number from 1 to 1000000, or \"off\"", "20"},
    {"peers", "strangers", SETTINGS, NUMBER, AT(strangers_kib), CONFIG_RATE_MAX, NULL, "16"},
    {"node", "zone", SETTINGS, TEXT, AT(zone), 255, NULL, NULL},
    {"node", "label", SETTINGS, TEXT, AT(label), 255, NULL, NULL},
    {"node", "capacity_gib", SETTINGS, NUMBER, AT(capacity_gb), 1 << 24, NULL, NULL},
    {.table = NULL}};

/* ---- lists and paths ---- */

bool config_set(char **field, const char *text)
{
    char *copy = text ? strdup(text) : NULL;
    if (!copy) return !text;
    free(*field);
    *field = copy;
    return true;
}

bool config_list_add(struct config_list *list, const char *item)
{
    for (uint32_t i = 0; i < list->cnt; i++)
        if (strcmp(list->items[i], item) == 0) return true;
    if (!ARRAY_RESERVE(list->items, list->cap, list->cnt + 2) || !(list->items[list->cnt] = strdup(item))) return false;
    list->items[++list->cnt] = NULL;
    return true;
}

void config_free(struct config *c)
{
    for (const struct key *k = keys; k->table; k++) {
        void *field = (char *)c + k->offset;
        struct config_list *list = field;
        if (k->kind == TEXT || k->kind == WORD) free(*(char **)field);
        if (k->kind != LIST && k->kind != WORDS && k->kind != KEYS) continue;
        while (list->cnt) free(list->items[--list->cnt]);
        free(list->items);
    }
    memset(c, 0, sizeof *c);
}

int config_path(const char *dir, const char *name, char out[CONFIG_PATH_CAP], struct dsdn_error *error)
{
    if (snprintf(out, CONFIG_PATH_CAP, "%s/%s", dir, name) < CONFIG_PATH_CAP) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
}

/* ---- reading ---- */

struct reading {
    const char *path;
    enum config_file file;
    struct config *config;
    int rc;
    struct dsdn_error *error;
};

/* Returns false, which ends the reading.  The message may quote the file, so it is made printable. */
__attribute__((format(printf, 3, 4))) static bool refuse(struct reading *r, struct toml_place place, const char *format, ...)
{
    char why[256];
    va_list args;
    size_t len = strlen(r->path);
    va_start(args, format);
    (void)vsnprintf(why, sizeof why, format, args);
    va_end(args);
    for (char *at = why; *at; at++)
        if (*at < ' ' || *at > '~') *at = '?';
    r->rc = dsdn_fail(r->error, DSDN_E_USAGE, "%s%s:%u:%u: %s", len > 150 ? "..." : "", r->path + (len > 150 ? len - 150 : 0), place.line,
                      place.column, why);
    return false;
}

static bool no_memory(struct reading *r)
{
    r->rc = dsdn_fail(r->error, DSDN_E_NO_MEMORY, "no memory to read %s", r->path);
    return false;
}

static bool read_hash(const char *text, uint8_t hash[32])
{
    return strlen(text) == 64 && dsdn_hex_decode(text, 32, hash) && !dsdn_zero32(hash);
}

static bool read_numbered_hash(const char *text, uint64_t *number, uint8_t hash[32])
{
    char digits[24] = "";
    size_t len = strcspn(text, ":");
    if (!text[len] || len >= sizeof digits) return false;
    return text_number(memcpy(digits, text, len), number) && read_hash(text + len + 1, hash);
}

static bool read_signer(const char *text, struct ticket_signers *s)
{
    uint64_t weight = 0;
    if (s->cnt == TICKET_SIGNERS || !read_numbered_hash(text, &weight, s->list[s->cnt].key)) return false;
    s->list[s->cnt++].weight = (uint16_t)weight;
    return weight && weight <= UINT16_MAX;
}

static bool is_text(const char *text, size_t most)
{
    for (const char *at = text; *at; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f) return false;
    return *text && strlen(text) <= most;
}

static bool is_among(const char *word, const char *quoted_words)
{
    char quoted[32];
    return !strpbrk(word, "\" ") && snprintf(quoted, sizeof quoted, "\"%s\"", word) < (int)sizeof quoted && strstr(quoted_words, quoted);
}

/* Stores what needs no memory, and only checks the rest. */
static bool read_value(const struct key *k, const struct toml_item *item, void *field)
{
    uint8_t key[32];
    struct ticket_header *header = field;
    struct ticket_checkpoint *checkpoint = field;
    bool string = item->type == TOML_IS_STRING, positive = item->type == TOML_IS_INTEGER && item->integer > 0;
    if (k->kind == DAYS && string && strcmp(item->string, "all") == 0) return *(uint32_t *)field = P2P_HISTORY_ALL, true;
    if (k->kind == RATE && string && strcmp(item->string, "off") == 0) return *(uint32_t *)field = CONFIG_RATE_OFF, true;
    switch (k->kind) {
    case TEXT: return string && is_text(item->string, k->most);
    case WORD: return string && is_among(item->string, k->expected);
    case LIST: return item->is_element ? string && is_text(item->string, CONFIG_MAX) : item->type == TOML_IS_ARRAY;
    case WORDS: return item->is_element ? string && is_among(item->string, k->expected) : item->type == TOML_IS_ARRAY;
    case KEYS: return item->is_element ? string && read_hash(item->string, key) : item->type == TOML_IS_ARRAY;
    case HASH: return string && read_hash(item->string, field);
    case HEADER: return string && dsdn_primary_read_pin(item->string, &header->height, header->hash) && header->height;
    case CHECKPOINT: return string && read_numbered_hash(item->string, &checkpoint->sequence, checkpoint->root);
    case SIGNERS: return item->is_element ? string && read_signer(item->string, field) : item->type == TOML_IS_ARRAY;
    case TIME: *(uint64_t *)field = (uint64_t)item->integer; return positive;
    default: *(uint32_t *)field = (uint32_t)item->integer; return positive && item->integer <= k->most;
    }
}

static bool read_key(struct reading *r, const struct key *k, const struct toml_item *item)
{
    void *field = (char *)r->config + k->offset;
    if (!read_value(k, item, field)) {
        if (k->expected) return refuse(r, item->place, "%s must be %s", k->name, k->expected);
        if (k->kind == NUMBER) return refuse(r, item->place, "%s must be a number from 1 to %u", k->name, k->most);
        return refuse(r, item->place, "%s must be a string of 1 to %u bytes without control characters", k->name, k->most);
    }
    if ((k->kind == TEXT || k->kind == WORD) && !config_set(field, item->string)) return no_memory(r);
    return !item->is_element || k->kind == SIGNERS || config_list_add(field, item->string) || no_memory(r);
}

static bool refuse_unknown(struct reading *r, const struct toml_item *item)
{
    bool is_table = !item->table && item->type == TOML_IS_TABLE;
    char name[48];
    (void)snprintf(name, sizeof name, "%s", item->key);
    struct dsdn_guess guess = dsdn_guess_for(name);
    for (const struct key *k = keys; k->table; k++) {
        if (!(k->files & r->file)) continue;
        if (!is_table && strcmp(k->name, name) == 0) return refuse(r, item->key_place, "%s belongs in the table [%s]", name, k->table);
        dsdn_guess_offer(&guess, is_table ? k->table : k->name);
    }
    const char *what = is_table ? "table" : "key";
    if (guess.name) return refuse(r, item->key_place, "unknown %s \"%s\"; did you mean %s?", what, name, guess.name);
    return refuse(r, item->key_place, "unknown %s \"%s\"", what, name);
}

static bool visit(void *self, const struct toml_item *item)
{
    struct reading *r = self;
    for (const struct key *k = keys; k->table; k++) {
        if (!(k->files & r->file) || strcmp(k->table, item->table ? item->table : item->key) != 0) continue;
        if (!item->table) return item->type == TOML_IS_TABLE || refuse(r, item->key_place, "%s must be a table: [%s]", k->table, k->table);
        if (strcmp(k->name, item->key) == 0) return read_key(r, k, item);
    }
    return refuse_unknown(r, item);
}

int config_parse(struct dsdn_view text, const char *path, enum config_file file, struct config *c, struct dsdn_error *error)
{
    struct reading r = {path, file, c, DSDN_OK, error};
    struct toml_failure failure;
    if (text.len > CONFIG_MAX) return dsdn_fail(error, DSDN_E_USAGE, "%s is larger than %d KiB", path, CONFIG_MAX >> 10);
    if (!toml_read((const char *)text.bytes, text.len, visit, &r, &failure))
        (void)(*failure.message ? refuse(&r, failure.place, "%s", failure.message) : no_memory(&r));
    return r.rc;
}

int config_load(const char *path, enum config_file file, struct config *c, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, CONFIG_MAX, &bytes, &len, error);
    if (rc == DSDN_E_TOO_LARGE) return dsdn_fail(error, DSDN_E_USAGE, "%s is larger than %d KiB", path, CONFIG_MAX >> 10);
    if (rc) return rc;
    rc = config_parse((struct dsdn_view){bytes, len}, path, file, c, error);
    free(bytes);
    return rc;
}

/* ---- writing ---- */

static void write_string(FILE *out, const char *text)
{
    (void)fputc('"', out);
    for (; *text; text++) (void)fprintf(out, *text == '"' || *text == '\\' ? "\\%c" : "%c", *text);
    (void)fputc('"', out);
}

static void write_list(FILE *out, const struct config_list *list)
{
    (void)fputs("[\n", out);
    for (uint32_t i = 0; i < list->cnt; i++) {
        (void)fputs("  ", out);
        write_string(out, list->items[i]);
        (void)fputs(",\n", out);
    }
    (void)fputc(']', out);
}

static void write_hash(FILE *out, const uint64_t *number, const uint8_t hash[32])
{
    char hex[65];
    dsdn_hex_encode(hash, 32, hex);
    (void)(number ? fprintf(out, "\"%llu:%s\"", (unsigned long long)*number, hex) : fprintf(out, "\"%s\"", hex));
}

static void write_signers(FILE *out, const struct ticket_signers *s)
{
    (void)fputs("[\n", out);
    for (uint32_t i = 0; i < s->cnt; i++) {
        (void)fputs("  ", out);
        write_hash(out, &(uint64_t){s->list[i].weight}, s->list[i].key);
        (void)fputs(",\n", out);
    }
    (void)fputc(']', out);
}

static bool is_set(const struct key *k, const struct config *c)
{
    const void *field = (const char *)c + k->offset;
    switch (k->kind) {
    case TEXT:
    case WORD: return *(char *const *)field;
    case LIST:
    case WORDS:
    case KEYS: return ((const struct config_list *)field)->cnt;
    case HASH: return !dsdn_zero32(field);
    case HEADER: return c->header.height;
    case TIME: return *(const uint64_t *)field;
    case SIGNERS: return c->signers.cnt;
    case CHECKPOINT: return !dsdn_zero32(c->checkpoint.root);
    default: return *(const uint32_t *)field;
    }
}

static void write_value(FILE *out, const struct key *k, const struct config *c)
{
    const void *field = (const char *)c + k->offset;
    switch (k->kind) {
    case TEXT:
    case WORD: write_string(out, *(char *const *)field); break;
    case LIST:
    case WORDS:
    case KEYS: write_list(out, field); break;
    case HASH: write_hash(out, NULL, field); break;
    case HEADER: write_hash(out, &c->header.height, c->header.hash); break;
    case CHECKPOINT: write_hash(out, &c->checkpoint.sequence, c->checkpoint.root); break;
    case TIME: (void)fprintf(out, "%llu", (unsigned long long)*(const uint64_t *)field); break;
    case SIGNERS: write_signers(out, field); break;
    default:
        if (k->kind == RATE && *(const uint32_t *)field == CONFIG_RATE_OFF)
            write_string(out, "off");
        else if (k->kind == DAYS && c->history_days == P2P_HISTORY_ALL)
            write_string(out, "all");
        else
            (void)fprintf(out, "%u", *(const uint32_t *)field);
    }
}

static void write_config(FILE *out, enum config_file file, const struct config *c)
{
    const char *table = "";
    if (file == CONFIG_ADDED) (void)fputs("# Written by `dsdn peers add`.  Comments in this file are lost.\n", out);
    if (file == CONFIG_SETTINGS) (void)fputs("# Written at the first start, and read at every start.  Options and environment variables override it.\n", out);
    for (const struct key *k = keys; k->table; k++) {
        bool set = is_set(k, c);
        if (!(k->files & file) || (!set && (!k->example || file != CONFIG_SETTINGS))) continue;
        if (strcmp(table, k->table) != 0) (void)fprintf(out, "\n[%s]\n", table = k->table);
        (void)fprintf(out, "%s%s = %s", set ? "" : "# ", k->name, set ? "" : k->example);
        if (set) write_value(out, k, c);
        (void)fputc('\n', out);
    }
}

int config_save(const char *path, enum config_file file, const struct config *c, struct dsdn_error *error)
{
    struct config again = {.role = NULL};
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);
    if (out) write_config(out, file, c);
    bool failed = !out || ferror(out);
    if (out && fclose(out) != 0) failed = true;
    int rc = failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to write %s", path) : DSDN_OK;
    if (!rc) rc = config_parse((struct dsdn_view){(const uint8_t *)text, len}, path, file, &again, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, text, len, error);
    config_free(&again);
    free(text);
    return rc;
}

/* ---- peers.toml ---- */

static int add_entry(const char *path, bool is_seed, const char *entry, struct dsdn_error *error)
{
    struct config c = {.role = NULL};
    int rc = access(path, F_OK) == 0 ? config_load(path, CONFIG_ADDED, &c, error) : DSDN_OK;
    if (!rc && !config_list_add(is_seed ? &c.dns_seeds : &c.static_peers, entry)) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    if (!rc) rc = config_save(path, CONFIG_ADDED, &c, error);
    config_free(&c);
    return rc;
}

int config_add(const char *dir, bool is_seed, const char *entry, struct dsdn_error *error)
{
    char path[CONFIG_PATH_CAP], lock[CONFIG_PATH_CAP];
    struct peer_name name;
    int rc = peer_name_parse(entry, &name, error), fd = -1;
    if (!rc && is_seed && strchr(entry, '@')) rc = dsdn_fail(error, DSDN_E_USAGE, "%.200s: a DNS seed has no key", entry);
    if (!rc) rc = config_path(dir, "peers.toml", path, error);
    if (!rc) rc = config_path(dir, "peers.lock", lock, error);
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, lock, O_RDWR | O_CREAT, 0600, &fd, error);
    if (rc) return rc;
    while (!rc && flock(fd, LOCK_EX) != 0)
        if (errno != EINTR) rc = dsdn_fail_errno(error, errno, "locking %s", lock);
    if (!rc) rc = add_entry(path, is_seed, entry, error);
    (void)close(fd);
    return rc;
}
