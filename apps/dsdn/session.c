#include "apps/dsdn/session.h"

#include "client/light.h"
#include "client/trail.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "views/address.h"

#include <ctype.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

enum { USUAL_COLUMNS = 80, LINE_COLUMNS_MAX = 256, LARGE_BYTES = 1 << 20 };

static volatile sig_atomic_t stopped;

static void on_signal(int number)
{
    (void)number;
    stopped = 1;
}

static void catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND}; /* a second signal ends the process */
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    if (signal(SIGHUP, SIG_IGN) != SIG_IGN) sigaction(SIGHUP, &action, NULL); /* not under nohup */
    signal(SIGPIPE, SIG_IGN); /* a closed output is reported as an error */
}

static bool is_stopped(void *self)
{
    (void)self;
    return stopped;
}

void session_clear_line(struct session *s)
{
    if (s->line_open) fputs("\r\033[K", stderr);
    s->line_open = false;
}

static size_t terminal_columns(void)
{
    struct winsize size;
    return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col : USUAL_COLUMNS;
}

/* The bar is drawn while bytes are under way, if the line has room for it. */
static void draw(struct session *s, const struct dsdn_progress *p)
{
    enum { DRAW_MS = 100 };
    char bar[METER_CAP] = "";
    uint64_t now = clock_ticks();
    size_t columns = terminal_columns();
    bool stays = p->last && !s->is_brief;
    bool under_way = p->done < p->total && !p->last;
    if (!p->milestone && !p->last && s->line_open && now - s->drawn_ms < DRAW_MS && (under_way || !p->total)) return;
    if (under_way) meter_draw(&s->meter, now, p->done, p->total, bar);
    if (strlen(bar) + strlen(p->text) + 2 > columns) *bar = 0;
    fprintf(stderr, "\r\033[K%s%s%s%s", bar, *bar ? " " : "", p->text, stays ? "\n" : "");
    s->line_open = !stays;
    s->drawn_ms = now;
}

/* A terminal gets one line that changes; a log gets the milestones. */
static void on_progress(void *self, const struct dsdn_progress *p)
{
    struct session *s = self;
    if (s->options->quiet || (s->says_once && (!isatty(STDERR_FILENO) || p->total < LARGE_BYTES || p->last))) return;
    if (isatty(STDERR_FILENO)) {
        draw(s, p);
    } else if (p->milestone && !s->is_brief) {
        fprintf(stderr, "%s\n", p->text);
    }
}

static void show_briefly(struct session *s, const char *text)
{
    char line[LINE_COLUMNS_MAX];
    size_t len = MIN(strlen(text), MIN(terminal_columns(), sizeof line) - 1); /* a wrapped line could not be erased */
    while (len && ((uint8_t)text[len] & 0xc0) == 0x80) len--;
    (void)snprintf(line, sizeof line, "%.*s", (int)len, text);
    on_progress(s, &(struct dsdn_progress){.text = line, .milestone = true});
}

/* Plain notices that differ only in numbers and IDs count as one. */
static bool was_said(struct session *s, enum dsdn_notice_level level, const char *text)
{
    struct dsdn_sha256 sha;
    uint8_t hash[32];
    dsdn_sha256_init(&sha);
    for (; *text; text++)
        if (level != DSDN_NOTICE_INFO || !isxdigit((uint8_t)*text)) dsdn_sha256_update(&sha, text, 1);
    dsdn_sha256_final(&sha, hash);
    for (uint32_t i = 0; i < MIN(s->said_cnt, SESSION_SAID_MAX); i++)
        if (s->said[i] == dsdn_load64(hash)) return true;
    s->said[s->said_cnt++ % SESSION_SAID_MAX] = dsdn_load64(hash);
    return false;
}

static void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    struct session *s = self;
    if (s->says_once && was_said(s, level, text)) return;
    if (level == DSDN_NOTICE_WARNING) answer_warning(text);
    if (s->options->quiet && level == DSDN_NOTICE_INFO) return;
    if (s->is_brief && level == DSDN_NOTICE_INFO) {
        show_briefly(s, text);
        return;
    }
    fprintf(stderr, "%s%s\n", s->line_open ? "\r\033[K" : "", text);
    s->line_open = false;
}

int session_options(struct session *s, const struct options *o, struct dsdn_options *out, struct dsdn_error *error)
{
    *s = (struct session){.options = o};
    *out = (struct dsdn_options){.struct_size = sizeof *out,
                                 .home = s->home,
                                 .key_file = o->key,
                                 .coordinator = o->coordinator,
                                 .da = o->da,
                                 .join = o->ticket,
                                 .token_file = o->token_file,
                                 .public_da = o->public_da,
                                 .fallback = o->fallback,
                                 .trusted_header = o->trusted_header,
                                 .trusted_state = o->trusted_state,
                                 .full = o->full || o->level == TRAIL_PROOFS,
                                 .use_environment = true,
                                 .timeout_s = (uint32_t)o->timeout_s,
                                 .self = s,
                                 .notice = on_notice,
                                 .progress = on_progress,
                                 .cancelled = is_stopped,
                                 .translate = spoken,
                                 .read_budget = o->read_budget,
                                 .gas_price = o->gas_price};
    return options_home(o, "", s->home, sizeof s->home) ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
}

/* Nothing may be printed or deleted on the strength of a row that was not fetched.  Every command can be resumed after a kill. */
static void on_row_lost(void *self, const struct dsdn_error *why)
{
    session_clear_line(self);
    int status = answer_end("dsdn", why->code, why);
    (void)fflush(NULL);
    _exit(status);
}

int session_open(struct session *s, const struct options *o, struct dsdn_error *error)
{
    struct dsdn_options options;
    catch_signals();
    int rc = session_options(s, o, &options, error);
    if (!rc) rc = dsdn_open(&options, &s->client, error);
    if (rc) return rc;
    if (o->wait && strcmp(o->wait, "soft") == 0 && (rc = client_soft_allow(s->client, error))) return rc;
    s->client->row_lost = on_row_lost;
    s->client->trail = answer_trail();
    s->owner = o->owner ? s->owner_key : dsdn_public_key(s->client);
    return o->owner ? address_parse("--owner", o->owner, s->owner_key, error) : DSDN_OK;
}

int session_begin(struct session *s, const struct options *o, enum agent_use use, struct dsdn_error *error)
{
    int rc = session_open(s, o, error);
    return rc ? rc : agent_begin(s->client, use, error);
}

int session_begin_light(struct session *s, const struct options *o, enum agent_use use, struct dsdn_error *error)
{
    int rc = session_open(s, o, error);
    if (!rc) rc = agent_begin_light(s->client, use, error);
    return rc || !o->owner ? rc : agent_need_owner(s->client, s->owner, error);
}

int session_close(struct session *s, int rc)
{
    if (s->line_open) fputc('\n', stderr);
    s->line_open = false;
    if (s->client && s->client->connected) print_rent_warnings(s); /* last, so that they count what the command has paid */
    answer_note_log(s->client);
    dsdn_close(s->client);
    return rc;
}

void session_note_file(const struct session *s, const uint8_t object[32])
{
    uint32_t row = s->client->connected ? dsdn_query_object(session_state(s), s->owner, object) : DSDN_NO_ROW;
    if (row != DSDN_NO_ROW) answer_subject("object", dsdn_object_at(session_state(s), row)->object);
}

void session_note_workload(const struct session *s, const uint8_t workload[32])
{
    uint32_t row = s->client->connected ? dsdn_workload_find(session_state(s), workload) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return;
    const uint8_t *receipt = dsdn_workload_at(session_state(s), row)->receipt;
    answer_subject("workload", workload);
    if (!dsdn_zero32(receipt)) answer_subject("receipt", receipt);
}

void session_note_node(const struct session *s, const uint8_t node[32], struct dsdn_text *t)
{
    uint32_t row = s->client->connected ? dsdn_node_find(session_state(s), node) : DSDN_NO_ROW;
    char text[REPORT_NAME_LEN];
    client_describe_id(t, "node", node);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_node *n = dsdn_node_at(session_state(s), row);
    const struct dsdn_row_zone *zone = dsdn_zone_at(session_state(s), n->zone);
    dsdn_text_member_string(t, "status", report_node_status(n));
    client_describe_name(t, "address", report_name(n->address, n->address_len, text));
    client_describe_name(t, "zone", report_name(zone->name, sizeof zone->name, text));
    dsdn_text_member_u64(t, "capacity_gb", n->capacity_gb);
    answer_subject("node", node);
}

const struct dsdn_state *session_state(const struct session *s)
{
    return follower_state(&s->client->follower);
}

const struct report *session_report(struct session *s)
{
    const struct dsdn *a = s->client;
    s->report = (struct report){stdout, session_state(s), agent_now(a), a->key.public_key, a->copy.dir, spoken, language_is_indonesian(), answer_details()};
    return &s->report;
}

struct report session_account(struct session *s)
{
    struct report r = *session_report(s);
    r.user = s->owner;
    client_describe_id(r.json, "owner", r.user);
    answer_subject("account", r.user);
    return r;
}
