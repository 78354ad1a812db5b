/* report_network.c: `dsdn network status`, as text and as JSON. */
#include "views/network/network.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "views/amounts.h"

enum { CELL_LEN = 64, TIA_PLACES = 6 };

static const char *const health_names[HEALTH_KINDS] = {"unknown", "silent", "not_ready", "ready"};
static const char *const health_words[HEALTH_KINDS] = {"unknown", "silent", "not ready", "ready"};
static const char *const list_names[MEMBER_ROLES] = {"coordinators", "validators", "spares", "nodes"};

/* ---- JSON ---- */

static void put_figure(struct dsdn_text *t, const char *key, uint64_t value)
{
    dsdn_text_key(t, key);
    if (value == NETWORK_UNKNOWN)
        dsdn_text_null(t);
    else
        dsdn_text_u64(t, value);
}

static void put_text(struct dsdn_text *t, const char *key, const char *text)
{
    dsdn_text_key(t, key);
    if (*text)
        dsdn_text_string(t, text);
    else
        dsdn_text_null(t);
}

static void put_health(struct dsdn_text *t, const struct network_member *m)
{
    put_text(t, "health", health_names[m->health]);
    put_text(t, "code", m->code);
    put_text(t, "message", m->message);
}

static void put_host(struct dsdn_text *t, const struct network_member *m)
{
    abilities_write_status(&m->able, t);
    dsdn_text_key(t, "duties");
    dsdn_text_open(t, '[');
    for (enum dsdn_ability i = DSDN_SIGNS_BATCHES; i < DSDN_ABILITIES; i++)
        if (m->duties[i]) dsdn_text_string(t, ability_names[i]);
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "jailed");
    dsdn_text_bool(t, m->is_jailed);
    put_figure(t, "jail_in_s", m->jail_in_ms == DSDN_NEVER_JAILED ? NETWORK_UNKNOWN : m->jail_in_ms / 1000);
}

static void put_member(struct dsdn_text *t, const struct network_member *m)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "id", m->key, 32);
    put_health(t, m);
    put_text(t, "version", m->version);
    put_figure(t, "protocol", m->protocol);
    put_figure(t, "last_contact_s", m->contact_s);
    put_text(t, "address", m->address);
    if (m->role != MEMBER_NODE) put_host(t, m);
    if (m->role == MEMBER_COORDINATOR || m->role == MEMBER_SPARE) {
        put_figure(t, "balance_utia", m->able.balance_utia);
        put_figure(t, "daily_utia", m->able.daily_utia);
        put_figure(t, "runway_s", m->able.runway_s);
    } else if (m->role == MEMBER_NODE) {
        put_text(t, "status", m->status);
        put_text(t, "zone", m->zone);
        put_text(t, "label", m->label);
        dsdn_text_member_hex(t, "operator", m->operator, 32);
        put_figure(t, "capacity_bytes", m->capacity_bytes);
        put_figure(t, "used_bytes", m->used_bytes);
        put_figure(t, "room_bytes", m->room_bytes);
        put_figure(t, "wanted", m->wanted);
        put_figure(t, "only_copies", m->only_copies);
    }
    dsdn_text_close(t, '}');
}

static void put_view(const struct report *r, const struct network_view *v)
{
    struct dsdn_text *t = r->json;
    dsdn_text_key(t, "current");
    dsdn_text_bool(t, v->is_current);
    for (enum member_role role = 0; role < MEMBER_ROLES; role++) {
        report_open_list(r, list_names[role]);
        for (uint32_t i = 0; i < v->cnt; i++)
            if (v->members[i].role == role) put_member(t, &v->members[i]);
        dsdn_text_close(t, ']');
    }
    if (!v->is_whole) return;
    put_figure(t, "capacity_bytes", v->capacity_bytes);
    put_figure(t, "used_bytes", v->used_bytes);
    put_figure(t, "free_bytes", v->free_bytes);
    put_figure(t, "repairs", v->repairs);
    put_figure(t, "repair_bytes", v->repair_bytes);
    put_figure(t, "at_risk", v->at_risk);
    put_figure(t, "unavailable", v->unavailable);
    dsdn_text_key(t, "margins");
    margins_write(t, &v->margins);
}

/* ---- the table ---- */

#define ROW "%-11s  %-8.8s  %-9s  %-11s  %-17s  %-7s  %-14s  %s%s%s\n"

static const char *contact_text(const struct network_member *m, char out[CELL_LEN])
{
    char duration[REPORT_DURATION_LEN];
    if (m->answered) return "now";
    if (m->contact_s == NETWORK_UNKNOWN) return "unknown";
    (void)snprintf(out, CELL_LEN, "%.40s ago", report_duration(NULL, dsdn_capped_mul(m->contact_s, 1000), duration));
    return out;
}

static const char *fill_text(const struct network_member *m, char out[CELL_LEN])
{
    char size[AMOUNT_TEXT_LEN];
    if (!m->capacity_bytes) return "-";
    (void)snprintf(out, CELL_LEN, "%llu%% of %.24s", (unsigned long long)(m->used_bytes / (m->capacity_bytes / 100)), size_text(m->capacity_bytes, size));
    return out;
}

static void print_member(FILE *out, const struct network_member *m)
{
    char name[NETWORK_NAME_LEN], fill[CELL_LEN], contact[CELL_LEN], size[AMOUNT_TEXT_LEN];
    fprintf(out, ROW, network_role_name(m->role), network_name(m->key, name), health_words[m->health], m->status ? m->status : "-", fill_text(m, fill),
            *m->version ? m->version : "unknown", contact_text(m, contact), *m->address ? m->address : "-", *m->label ? "  " : "", m->label);
    if (m->health != HEALTH_READY) fprintf(out, "    %s%s%s\n", m->code, *m->code ? ": " : "", m->message);
    if (m->is_new) fputs("    it is new, and gets no chunks yet\n", out);
    if (m->room_bytes < dsdn_capped_sub(m->capacity_bytes, m->used_bytes) / 2) fprintf(out, "    it has room for only %s\n", size_text(m->room_bytes, size));
    if (m->wanted && m->wanted != NETWORK_UNKNOWN) fprintf(out, "    it has %s to fetch or to prove\n", COUNTED(m->wanted, "chunk", "chunks"));
    if (m->only_copies) fprintf(out, "    it has the only copy of %s\n", COUNTED(m->only_copies, "chunk", "chunks"));
}

/* Members with a problem come last, where a long table leaves them on the screen. */
static void print_table(FILE *out, const struct network_view *v)
{
    fprintf(out, ROW, "ROLE", "ID", "HEALTH", "STATUS", "FILL", "VERSION", "LAST CONTACT", "ADDRESS", "", "");
    for (int problems = 0; problems <= 1; problems++)
        for (const struct network_member *m = v->members; m < v->members + v->cnt; m++)
            if ((m->expected && m->health != HEALTH_READY) == problems) print_member(out, m);
}

/* ---- the summary ---- */

static void print_counts(FILE *out, const char *title, const uint32_t health[HEALTH_KINDS])
{
    uint32_t all = 0;
    for (int kind = 0; kind < HEALTH_KINDS; kind++) all += health[kind];
    if (all)
        fprintf(out, "%-13s %u of %u ready", title, health[HEALTH_READY], all);
    else
        fprintf(out, "%-13s none", title);
    for (int kind = HEALTH_NOT_READY; kind >= 0; kind--)
        if (health[kind]) fprintf(out, ", %u %s", health[kind], health_words[kind]);
    fputc('\n', out);
}

/* Only the members of a quorum set are asked. */
static void print_validators(const struct report *r, const struct network_view *v)
{
    const struct dsdn_sys_row_validator *active[DSDN_ACTIVE_MAX];
    uint32_t cnt = v->margins.of[DSDN_FALLBACK].members ? 0 : dsdn_chain_validators(r->state, active, DSDN_ACTIVE_MAX);
    if (cnt)
        fprintf(r->out, "%-13s %u active; not asked, because the network has no quorum set\n", list_names[MEMBER_VALIDATOR], cnt);
    else
        print_counts(r->out, list_names[MEMBER_VALIDATOR], v->health[MEMBER_VALIDATOR]);
}

static void print_storage(FILE *out, const struct network_view *v)
{
    char size[3][AMOUNT_TEXT_LEN];
    fprintf(out, "capacity      %s free, %s used, %s registered\n", size_text(v->free_bytes, size[0]), size_text(v->used_bytes, size[1]),
            size_text(v->capacity_bytes, size[2]));
    if (v->repairs)
        fprintf(out, "repairs       %s, %s to copy\n", COUNTED(v->repairs, "chunk", "chunks"), size_text(v->repair_bytes, size[0]));
    else
        fprintf(out, "repairs       none%s\n", v->at_risk ? " yet" : "");
    if (v->at_risk) fprintf(out, "at risk       %s with a copy on a node that is silent or not ready\n", COUNTED(v->at_risk, "chunk", "chunks"));
    if (v->unavailable) fprintf(out, "unavailable   %s without a reachable copy\n", COUNTED(v->unavailable, "chunk", "chunks"));
}

static void print_account(FILE *out, const struct network_member *m)
{
    char name[NETWORK_NAME_LEN], balance[AMOUNT_TEXT_LEN], daily[AMOUNT_TEXT_LEN], duration[REPORT_DURATION_LEN];
    if (!m->able.has_account) return;
    fprintf(out, "Celestia      %.8s: ", network_name(m->key, name));
    if (m->able.runway_s == NETWORK_UNKNOWN || m->able.balance_utia == NETWORK_UNKNOWN || m->able.daily_utia == NETWORK_UNKNOWN)
        fputs("unknown\n", out);
    else
        fprintf(out, "%s TIA, enough for %s at %s TIA a day\n", decimal_text(m->able.balance_utia, TIA_PLACES, 0, balance),
                report_duration(NULL, dsdn_capped_mul(m->able.runway_s, 1000), duration), decimal_text(m->able.daily_utia, TIA_PLACES, 0, daily));
}

static void print_disk(FILE *out, const struct network_member *m)
{
    char name[NETWORK_NAME_LEN], size[AMOUNT_TEXT_LEN], duration[REPORT_DURATION_LEN];
    if (m->able.disk_runway_s == NETWORK_UNKNOWN) return;
    fprintf(out, "disk          %.8s: %s free, ", network_name(m->key, name), size_text(m->able.disk_free_bytes, size));
    if (m->able.disk_runway_s)
        fprintf(out, "enough for %s\n", report_duration(NULL, dsdn_capped_mul(m->able.disk_runway_s, 1000), duration));
    else
        fputs("which is too little\n", out);
}

static void print_spare(FILE *out, const struct network_member *m)
{
    char name[NETWORK_NAME_LEN];
    if (m->is_jailed || m->duties[DSDN_SIGNS_ROOTS]) return; /* it has a warning instead */
    if (m->health != HEALTH_READY) {
        fprintf(out, "spare         %.8s: it is %s, so do not count on it after a loss\n", network_name(m->key, name), health_words[m->health]);
        return;
    }
    fprintf(out, "spare         %.8s: it stands by, and is relied on only for %s%shistory\n", network_name(m->key, name), m->duties[DSDN_SIGNS_BATCHES] ? "ordering and " : "",
            m->duties[DSDN_CERTIFIES] ? "fallback and " : "");
}

static void print_warnings(FILE *out, const struct network_member *m)
{
    char name[NETWORK_NAME_LEN], lack[NETWORK_LACK_LEN], duration[REPORT_DURATION_LEN];
    (void)network_name(m->key, name);
    for (enum dsdn_ability i = 0; i < DSDN_ABILITIES; i++)
        if (network_host_lack(m, i, lack)) fprintf(out, "warning       %.8s %s\n", name, lack);
    if (m->is_jailed) fprintf(out, "warning       %.8s is in jail\n", name);
    if (m->jail_in_ms != DSDN_NEVER_JAILED)
        fprintf(out, "warning       %.8s will be jailed and slashed in %s unless it reports again\n", name,
                m->jail_in_ms ? report_duration(NULL, m->jail_in_ms, duration) : "this window");
}

static void print_each_host(FILE *out, const struct network_view *v, void (*print)(FILE *out, const struct network_member *m))
{
    for (const struct network_member *m = v->members; m < v->members + v->cnt; m++)
        if (m == network_view_host(v, m->key)) print(out, m);
}

void report_network(const struct report *r, const struct network_view *v)
{
    char age[REPORT_DURATION_LEN];
    put_view(r, v);
    print_table(r->out, v);
    if (!v->is_whole) return;
    fprintf(r->out, "\nlog           newest batch %s ago%s\n", report_duration(NULL, dsdn_capped_sub(r->now_ms, dsdn_head(r->state)->time_ms), age),
            v->is_current ? "" : "; status, fill and repairs may be out of date");
    print_counts(r->out, list_names[MEMBER_COORDINATOR], v->health[MEMBER_COORDINATOR]);
    print_validators(r, v);
    print_counts(r->out, list_names[MEMBER_NODE], v->health[MEMBER_NODE]);
    print_storage(r->out, v);
    print_each_host(r->out, v, print_account);
    print_each_host(r->out, v, print_disk);
    for (uint32_t i = 0; i < v->cnt; i++)
        if (v->members[i].role == MEMBER_SPARE) print_spare(r->out, &v->members[i]);
    print_each_host(r->out, v, print_warnings);
    const struct dsdn_observer observer = network_view_observer(v);
    fputc('\n', r->out);
    margins_print(r->out, &v->margins);
    margins_advise(r, &v->margins, &observer);
}

void report_member_health(const struct report *r, const struct network_member *m)
{
    put_health(r->json, m);
    report_line(r, "%-23s  %s%s%s%s%s", "health", health_words[m->health], *m->code ? ": " : "", m->code, *m->message ? ": " : "", m->message);
}
