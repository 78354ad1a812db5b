/* reminders.c: notes in the home, so that any command can warn before a service or its data ends.  They are
 * only a cache. */
#include "products/compute/client/deploy/service/owned.h"

#include "client/money/rent.h"
#include "log/private_dir.h"

#include <stdlib.h>
#include <strings.h>
#include <sys/param.h>
#include <unistd.h>

enum { WARNING_HOURS = 168, DATA_WARNING_DAYS = 21, WARNING_COMMITS = 16 };

/* ---- notes ---- */

/* One home can be used with several keys. */
static bool path_of(const struct dsdn *a, const char *label, char path[AGENT_PATH_LEN])
{
    return snprintf(path, AGENT_PATH_LEN, "%s/" CLIENT_SERVICE_NOTES "/%s:%s:note", a->options.home,
                    OWNED_NODE(a->key.public_key), label) < AGENT_PATH_LEN;
}

bool owned_read_note(const struct owned *s, struct owned_note *note)
{
    char path[AGENT_PATH_LEN];
    uint8_t *bytes;
    size_t len;
    *note = (struct owned_note){.running = 0};
    if (!path_of(s->client, s->label, path) ||
        dsdn_io_read_file(&dsdn_io_system, path, sizeof *note, &bytes, &len, NULL))
        return false;
    if (len == sizeof *note) memcpy(note, bytes, len);
    free(bytes);
    return true;
}

void owned_write_note(const struct owned *s, const struct owned_note *note)
{
    char folder[AGENT_PATH_LEN], path[AGENT_PATH_LEN];
    if (!path_of(s->client, s->label, path) ||
        client_path(s->client->options.home, CLIENT_SERVICE_NOTES, folder, NULL))
        return;
    if (!note)
        (void)unlink(path);
    else if (!dsdn_private_dir_make(folder, NULL))
        (void)dsdn_io_write_file(&dsdn_io_system, path, note, sizeof *note, NULL);
}

void owned_remember(const struct owned *s, bool running)
{
    struct owned_note old;
    bool exists = owned_read_note(s, &old);
    const struct owned_note note = {running, s->commit_fee ? s->commit_fee : old.commit_fee, old.funded_ms,
                                    old.generation};
    if (!exists || memcmp(&old, &note, sizeof note) != 0) owned_write_note(s, &note);
}

void owned_remember_generation(const struct owned *s, uint64_t generation)
{
    struct owned_note note;
    if (!owned_read_note(s, &note)) return;
    note.generation = generation;
    owned_write_note(s, &note);
}

void services_remember(struct dsdn *client, uint32_t space, const struct deployment *d)
{
    struct owned s;
    if (!owned_init(&s, client, &(struct deploy_options){.name = d->name, .space = space}, NULL))
        owned_remember(&s, d->service.place_cnt > 0);
    (void)owned_close(&s, DSDN_OK);
}

static void add_label(void *labels, const char *label)
{
    word_list_add(labels, "%s", label);
}

void owned_noted_labels(const struct dsdn *client, struct word_list *labels)
{
    client_service_labels(client, add_label, labels);
}

static void each_noted(struct dsdn *client, void (*each)(const struct owned *s, const char *text),
                       const char *text)
{
    struct word_list labels = {.items = NULL};
    owned_noted_labels(client, &labels);
    for (size_t i = 0; i < labels.cnt; i++) {
        char name[DEPLOY_NAME_CAP];
        struct deploy_options options = {.name = name};
        struct owned s;
        owned_split_label(labels.items[i], name, &options.space);
        if (!owned_init(&s, client, &options, NULL)) {
            owned_find_key(&s);
            each(&s, text);
        }
        (void)owned_close(&s, DSDN_OK);
    }
    word_list_free(&labels);
}

/* ---- warnings ---- */

static void warn_of_renewals(const struct owned *s, const struct owned_renewals *r, uint32_t hours_left,
                             const char *words)
{
    const struct dsdn *a = s->client;
    uint64_t available = dsdn_payer_available(owned_state(s), a->key.public_key, agent_now(a));
    if (r->wakes_ms)
        agent_warn(a, TR(a, "warning: %s lacks a node, and the network looks for one only on %s; `dsdn service renew %s` does it now"),
                   s->name, OWNED_DATE(s, r->wakes_ms), words);
    else if (hours_left <= WARNING_HOURS && available < r->price * r->cnt * WARNING_HOURS)
        agent_warn(a, TR(a, "warning: your account may not pay for the nodes of %s for another week"), s->name);
    else if (r->vacant_cnt == r->cnt || (r->is_outbid && hours_left <= WARNING_HOURS))
        agent_warn(
            a,
            TR(a,
               "warning: the network is looking for nodes for %s at up to %s tokens an hour; `dsdn service renew %s` says what is missing"),
            s->name, OWNED_TOKENS(r->price), words);
}

/* It begins after the time at which `renew` would have acted. */
static void warn_of_contracts(const struct owned *s, bool running, bool is_ahead, const char *words)
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    const struct dsdn_row_contract *last = NULL;
    const struct dsdn *a = s->client;
    for (uint32_t i = owned_contracts(s, contracts); i--;)
        if (!last || dsdn_contract_ends(&contracts[i]) > dsdn_contract_ends(last)) last = &contracts[i];
    uint32_t left = last ? owned_hours_left(s, last) : 0;
    const struct owned_renewals renewals = owned_renewals(s);
    if (is_ahead && !last) return;
    if (renewals.cnt)
        warn_of_renewals(s, &renewals, left, words);
    else if (!running && left > 1)
        agent_warn(
            a,
            TR(a,
               "warning: you pay for nodes of %s, whose deployment this home has not seen finish; `dsdn service renew %s` cancels what is not in use"),
            s->name, words);
    else if (running && !last)
        agent_warn(
            a,
            TR(a,
               "warning: the service %s has ended with its contracts; `dsdn service renew %s` starts it again"),
            s->name, words);
    else if (running && left <= MIN(WARNING_HOURS, last->hours / 3u + 1))
        agent_warn(a, TR(a, "warning: the service %s ends on %s; run `dsdn service renew %s`"), s->name,
                   OWNED_DATE(s, owned_contract_end(s, last)), words);
}

static void warn_of_end(const struct owned *s, const char *unused)
{
    const struct dsdn *a = s->client;
    struct owned_note note;
    char words[OWNED_FILE_CAP];
    (void)unused;
    (void)snprintf(words, sizeof words, "%s --space %u", s->name, s->options.space);
    if (!s->options.space) words[strlen(s->name)] = 0;
    (void)owned_read_note(s, &note);
    /* Another command may have started the service after this one last read the log. */
    const bool is_ahead = note.generation > dsdn_head(owned_state(s))->time_ms;
    /* Its contracts and funds are then half done, and that command says what remains wrong. */
    const bool is_changing = owned_is_being_changed(s);
    if (!is_changing) warn_of_contracts(s, note.running, is_ahead, words);
    if (!owned_has_data(s)) return;
    uint64_t deletion_ms = owned_data_end(s);
    bool ends_soon = deletion_ms < agent_now(a) + DATA_WARNING_DAYS * DSDN_DAY_MS;
    bool is_short = note.running && !is_changing &&
                    owned_data_balance(s) + owned_data_drawable(s) < WARNING_COMMITS * note.commit_fee;
    if (owned_data_limit(s) && ends_soon)
        agent_warn(a, TR(a, "warning: /data of %s will be deleted on %s, unless your account gets more tokens"),
                   s->name, OWNED_DATE(s, deletion_ms));
    else if (owned_data_limit(s) && is_short)
        agent_warn(
            a,
            TR(a,
               "warning: %s is running out of tokens for saving /data; your account has too few, or `save_limit` is too low"),
            s->name);
    else if (ends_soon)
        agent_warn(a,
                   TR(a, "warning: /data of %s will be deleted on %s; `dsdn service renew %s` pays its rent"),
                   s->name, OWNED_DATE(s, deletion_ms), words);
    else if (is_short)
        agent_warn(
            a, TR(a, "warning: %s is running out of tokens for saving /data; run `dsdn service renew %s`"),
            s->name, words);
}

void services_warn(struct dsdn *client)
{
    each_noted(client, warn_of_end, NULL);
}

static void warn_if_used(const struct owned *s, const char *digits)
{
    struct dsdn_row_contract contracts[OWNED_NODES_MAX];
    char hex[65];
    for (uint32_t i = owned_contracts(s, contracts); i--;) {
        dsdn_hex_encode(contracts[i].contract, 32, hex);
        if (strncasecmp(hex, digits, strlen(digits)) == 0)
            agent_warn(
                s->client,
                TR(s->client,
                   "warning: the service %s has that contract, and gives up its slot while the workload runs"),
                s->name);
    }
}

void services_warn_of_contract(struct dsdn *client, const char *digits)
{
    each_noted(client, warn_if_used, digits);
}
