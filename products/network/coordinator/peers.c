#include "products/network/coordinator/peers.h"

#include "net/url.h"
#include "products/network/coordinator/committee_private.h"

enum { FIRST_INTERVAL_MS = 100, INTERVAL_MAX_MS = 60000 };
static const char magic[] = "DSDNURL1";

int peers_set_url(struct coordinator *c, uint16_t port, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->seq.options;
    const char *host = o->listen;
    char buffer[ROSTER_ADDRESS + 1];
    if (o->public_url) {
        (void)snprintf(c->url, sizeof c->url, "%s", o->public_url);
        return options_check_public_url(o, error);
    }
    size_t len = (size_t)(strrchr(host, ':') - host);
    if (strspn(host, "*0.:[]") >= len) { /* all interfaces: clients find it where the other members do */
        const char *seat = c->committee ? committee_address(c->committee, c->committee->key.public_key, buffer) : NULL;
        host = seat ? seat : c->committee ? c->committee->address : "";
        len = strrchr(host, ':') ? (size_t)(strrchr(host, ':') - host) : 0;
    }
    bool bracket = *host != '[' && memchr(host, ':', len);
    if (len && strspn(host, "*0.:[]") < len)
        (void)snprintf(c->url, sizeof c->url, "%s://%s%.*s%s:%u", host_scheme(&c->seq.host), bracket ? "[" : "", (int)len, host,
                       bracket ? "]" : "", port);
    return DSDN_OK;
}

/* ---- between members ---- */

static bool current_members(const struct committee *m, struct dsdn_members *members)
{
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(m->c->seq.follow));
    return dsdn_members_of(s, dsdn_head(s)->authority_epoch, members);
}

static void ask(struct committee *m, const uint8_t key[32], uint32_t place, const uint8_t about[32])
{
    (void)committee_ask(m, key, PEERS_TAG | (uint64_t)++m->tells << 16 | place,
                        (struct dsdn_view){(const uint8_t *)magic, PEERS_MAGIC_LEN}, (struct dsdn_view){about, 32});
}

void peers_ping(struct committee *m, const uint8_t key[32])
{
    ask(m, key, PEERS_PING, key);
}

void peers_ask(struct committee *m, uint64_t now_ms)
{
    struct dsdn_members members;
    if (now_ms < m->peers_due_ms || !current_members(m, &members)) return;
    m->peers_due_ms = now_ms + FIRST_INTERVAL_MS;
    for (uint32_t i = 0; i < members.cnt; i++) {
        struct peer *p = &m->peers[i];
        if (!dsdn_equal32(p->key, members.list[i].key)) {
            *p = (struct peer){.interval_ms = FIRST_INTERVAL_MS};
            memcpy(p->key, members.list[i].key, 32);
        }
        if (now_ms < p->due_ms || dsdn_equal32(p->key, m->key.public_key)) continue;
        p->due_ms = now_ms + p->interval_ms;
        p->interval_ms = 2 * p->interval_ms < INTERVAL_MAX_MS ? 2 * p->interval_ms : INTERVAL_MAX_MS;
        ask(m, p->key, i, m->c->seq.genesis.hash);
    }
}

static void take_url(struct peer *p, struct dsdn_view text)
{
    char url[PUBLIC_URL_CAP] = "";
    if (text.len >= sizeof url) return;
    memcpy(url, text.bytes, text.len);
    if (!*url || options_is_public_url(url)) memcpy(p->url, url, sizeof url);
}

static void answer_ping(struct committee *m, uint32_t slot)
{
    uint8_t response[1024];
    struct dsdn_text t;
    dsdn_text_init(&t, sizeof response - PEERS_MAGIC_LEN, 0);
    dsdn_text_open(&t, '{');
    abilities_write(&m->c->seq.condition.own, &t);
    dsdn_text_close(&t, '}');
    memcpy(response, magic, PEERS_MAGIC_LEN);
    if (t.len) memcpy(response + PEERS_MAGIC_LEN, t.bytes, t.len);
    dsdn_carry_answer(m->carrier, slot, (struct dsdn_view){response, PEERS_MAGIC_LEN + t.len});
    dsdn_text_free(&t);
}

bool peers_handle(struct committee *m, const struct dsdn_carry_in *in)
{
    uint8_t response[PEERS_MAGIC_LEN + PUBLIC_URL_CAP];
    if (in->what == DSDN_CARRY_LOST || in->bytes.len < PEERS_MAGIC_LEN || memcmp(in->bytes.bytes, magic, PEERS_MAGIC_LEN) != 0) return false;
    struct dsdn_view rest = {in->bytes.bytes + PEERS_MAGIC_LEN, in->bytes.len - PEERS_MAGIC_LEN};
    if (in->what == DSDN_CARRY_ANSWER) {
        if ((in->tag & PEERS_TAG) != PEERS_TAG) return false;
        if ((uint16_t)in->tag != PEERS_PING) take_url(&m->peers[(uint16_t)in->tag], rest);
        return true;
    }
    if (rest.len != 32) return false;
    if (!dsdn_equal32(rest.bytes, m->c->seq.genesis.hash)) {
        bool is_ping = dsdn_equal32(rest.bytes, m->key.public_key);
        if (is_ping) answer_ping(m, in->slot);
        return is_ping;
    }
    memcpy(response, magic, PEERS_MAGIC_LEN);
    memcpy(response + PEERS_MAGIC_LEN, m->c->url, PUBLIC_URL_CAP);
    dsdn_carry_answer(m->carrier, in->slot, (struct dsdn_view){response, PEERS_MAGIC_LEN + strlen(m->c->url)});
    return true;
}

void peers_add_members(const struct coordinator *c, struct coordinators *list)
{
    const struct committee *m = coordinator_members(c);
    char buffer[ROSTER_ADDRESS + 1];
    for (uint32_t i = 0; m && i < DSDN_FROST_MEMBERS_MAX; i++) {
        const char *seat = *m->peers[i].url ? committee_address(m, m->peers[i].key, buffer) : NULL;
        if (seat) coordinators_add(list, m->peers[i].url, seat);
    }
}

/* ---- for clients ---- */

static void write_coordinators(const struct coordinator *c, struct dsdn_text *t)
{
    const struct committee *m = coordinator_members(c);
    struct dsdn_members members;
    uint32_t cnt = m && current_members(m, &members) ? members.cnt : 0;
    dsdn_text_open(t, '[');
    if (*c->url) dsdn_text_string(t, c->url);
    for (uint32_t i = 0; i < cnt; i++)
        if (*m->peers[i].url) dsdn_text_string(t, m->peers[i].url);
    dsdn_text_close(t, ']');
}

static void write_quorum(const struct fallback *f, struct dsdn_text *t)
{
    dsdn_text_open(t, '[');
    const struct layer *l = fallback_quorum(f) ? dsdn_fallback_members(fallback_quorum(f)) : NULL;
    for (uint32_t i = 0; l && i < layer_members(l); i++) dsdn_text_string(t, layer_member(l, i));
    dsdn_text_close(t, ']');
}

/* Any path other than the usual one may be a secret. */
static void write_emergency(const char *layers, struct dsdn_text *t)
{
    static const char prefix[] = "emergency:";
    char url[PUBLIC_URL_CAP] = "";
    const char *named = strstr(layers, prefix), *start = named ? named + strlen(prefix) : "";
    (void)snprintf(url, sizeof url, "%.*s", (int)strcspn(start, " "), start);
    struct dsdn_url parts;
    if (dsdn_url_parse(url, &parts) && strcmp(parts.path, "/witness") == 0 && !parts.has_user && !parts.has_query && !parts.has_fragment)
        dsdn_text_string(t, url);
    else
        dsdn_text_null(t);
}

void peers_write(const struct coordinator *c, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "genesis", c->seq.genesis.hash, 32);
    dsdn_text_key(t, "coordinators");
    write_coordinators(c, t);
    dsdn_text_key(t, "quorum");
    write_quorum(&c->seq.host.follower.fallback, t);
    dsdn_text_key(t, "emergency");
    write_emergency(c->seq.outage.layers, t);
    dsdn_text_close(t, '}');
}
