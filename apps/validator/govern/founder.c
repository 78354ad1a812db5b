/* founder.c: `decide founder OLD NEW`.  It explains what the log would reject before anybody is asked to
 * sign. */
#include "apps/validator/govern/private.h"

#include "log/key_file.h"
#include "roles/protocol.h"
#include "products/compute/images/catalog.h"
#include "views/address.h"

#include <sys/param.h>
#include <unistd.h>

static int read_old(const struct dsdn_state *s, const char *word, uint8_t key[32], struct dsdn_error *error)
{
    if (strcmp(word, "none") == 0) return DSDN_OK;
    int rc = address_parse("the old founder", word, key, error);
    if (rc || dsdn_sys_founder_find(s, key) != DSDN_NO_ROW) return rc;
    govern_tell_founders(s);
    return dsdn_fail(error, DSDN_E_USAGE, "CONFLICT: %.70s is not a founder", word);
}

static int read_new(struct govern *g, const char *word, uint8_t key[32], struct dsdn_error *error)
{
    if (strcmp(word, "none") == 0) return DSDN_OK;
    g->has_entrant = address_parse("", word, key, NULL) != DSDN_OK;
    if (g->has_entrant) {
        if (access(word, F_OK) != 0)
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "the new founder \"%.200s\" is neither a public key nor a key file; `dsdn key FILE` creates one",
                word);
        int rc = dsdn_key_file_load(word, &g->entrant, error);
        if (rc) return rc;
        memcpy(key, g->entrant.public_key, 32);
    }
    if (dsdn_sys_founder_find(govern_state(g), key) != DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_USAGE, "CONFLICT: %.200s is a founder already", word);
    if (g->has_entrant || g->options->request || g->options->output) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the new founder must sign too: name its key file, or write a --request");
}

static int choose_threshold(const struct govern *g, struct dsdn_ev_founder_changed *e,
                            struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    bool removes = !dsdn_zero32(e->old_key), adds = !dsdn_zero32(e->new_key);
    uint32_t cnt = s->tables[dsdn_sys_TABLE_founder].live_cnt + adds - removes;
    uint32_t least = cnt / 2 + 1, now = dsdn_head(s)->founder_m;
    uint64_t threshold = g->options->threshold ? g->options->threshold : MAX(least, MIN(now, cnt));
    if (!cnt || cnt > GOVERN_FOUNDERS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "LIMIT: a network keeps 1 to %d founders", GOVERN_FOUNDERS_MAX);
    if (threshold < least || threshold > cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "LIMIT: with %u founders, --threshold must be %u to %u", cnt,
                         least, cnt);
    if (!removes && !adds && threshold == now)
        return dsdn_fail(error, DSDN_E_USAGE, "NO_EFFECT: name a key, or another --threshold than %u", now);
    if (threshold == cnt)
        govern_tell("warning", "every founder must then sign, so one lost key ends their decisions for good");
    e->threshold = (uint8_t)threshold;
    return DSDN_OK;
}

static void warn_of_catalog(const struct govern *g)
{
    uint8_t publisher[32], catalog[32];
    if (dsdn_catalog_default_publisher(&g->client->follower.genesis, govern_state(g), publisher) &&
        dsdn_catalog_locate(govern_state(g), publisher, catalog))
        govern_tell(
            "warning",
            "the catalog of images follows the current founders; a new one should first name its publisher with `dsdn image delegate`");
}

int govern_founder_change(struct govern *g, const char *old_word, const char *new_word, struct action *action,
                          struct dsdn_error *error)
{
    static const uint8_t unsigned_yet[64];
    const struct dsdn_state *s = govern_state(g);
    uint8_t old_key[32] = {0}, new_key[32] = {0};
    struct dsdn_ev_founder_changed e = {.old_key = old_key, .new_key = new_key};
    if (dsdn_protocol_require_full(dsdn_head(s)->version, error)) return DSDN_E_USAGE;
    if (!dsdn_head(s)->quorum_pct)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "QUORUM_EMPTY: founders can change only once the network has a quorum set; see `decide quorum`");
    int rc = read_old(s, old_word, old_key, error);
    if (!rc) rc = read_new(g, new_word, new_key, error);
    if (!rc) rc = choose_threshold(g, &e, error);
    if (rc) return rc;
    if (!dsdn_zero32(new_key)) e.new_sig = unsigned_yet;
    warn_of_catalog(g);
    return govern_encode(dsdn_EVENT_founder_changed, &e, action->payload, sizeof action->payload,
                         &action->event, error);
}

void govern_tell_founders(const struct dsdn_state *s)
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_founder];
    char hex[65];
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        dsdn_hex_encode(dsdn_sys_founder_at(s, row)->key, 32, hex);
        govern_tell("founder", "%s", hex);
    }
}
