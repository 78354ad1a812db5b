/* schema.c: splits a schema into lines, and reads those that concern neither tables nor events. */
#include "products/ledger/module/lines.h"

#include "log/typed.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/undo.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

enum { INTERFACE = 1, PROSE_MAX = 1024 };

bool ledger_refuse(struct ledger_line *l, const char *format, ...)
{
    char why[256];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(why, sizeof why, format, arguments);
    va_end(arguments);
    (void)dsdn_fail(l->error, DSDN_E_CATALOGUE, "the module's schema, at %s%s%.48s: %s", l->owner_kind,
                    *l->owner_name ? " " : "", l->owner_name, why);
    return false;
}

bool ledger_in_range(struct ledger_line *l, const char *what, uint32_t value, uint32_t least, uint32_t most)
{
    if (value >= least && value <= most) return true;
    return ledger_refuse(l, "%s is %u, and must be from %u to %u", what, value, least, most);
}

bool ledger_has_room(struct ledger_line *l, const char *what, uint32_t cnt, uint32_t most)
{
    return cnt < most || ledger_refuse(l, "too many %s; the limit is %u", what, most);
}

bool ledger_names_differ(struct ledger_line *l, const char *name, const char *other)
{
    return strcasecmp(name, other) != 0 || ledger_refuse(l, "the name %s is taken", name);
}

bool ledger_not_reserved(struct ledger_line *l, const char *name)
{
    return strncasecmp(name, "dsdn", strlen("dsdn")) != 0 ||
           ledger_refuse(l, "names that begin with dsdn are reserved");
}

static bool read_ledger(struct ledger_line *l)
{
    if (l->numbers[0] != INTERFACE)
        return ledger_refuse(l, "it has interface %u, and this release runs interface %d", l->numbers[0],
                             INTERFACE);
    for (const char *const *built_in = (const char *const[]){"dsdn", "neutral", "phantom", NULL}; *built_in;
         built_in++)
        if (!ledger_names_differ(l, l->texts[0], *built_in)) return false;
    l->schema->name = l->texts[0];
    l->schema->rules = (uint16_t)l->numbers[1];
    return ledger_in_range(l, "the length of the name", (uint32_t)strlen(l->texts[0]), 1,
                           DSDN_CATALOGUE_NAME_MAX) &&
           ledger_in_range(l, "the number of the rules", l->numbers[1], 1, UINT16_MAX);
}

static bool read_deadline(struct ledger_line *l)
{
    struct ledger_schema *s = l->schema;
    const uint32_t kind = l->numbers[0];
    if (!ledger_has_room(l, "deadlines", s->deadline_cnt, LEDGER_DEADLINES_MAX) ||
        !ledger_in_range(l, "the kind", kind, 0, UINT16_MAX))
        return false;
    for (const struct dsdn_deadline_kind *other = s->deadlines; other->name; other++) {
        if (other->kind == kind) return ledger_refuse(l, "%s has the same kind", other->name);
        if (!ledger_names_differ(l, l->texts[0], other->name)) return false;
    }
    l->owner.deadline = &s->deadlines[s->deadline_cnt++];
    *l->owner.deadline =
        (struct dsdn_deadline_kind){.kind = (uint16_t)kind, .name = l->texts[0], .doc = l->texts[1]};
    return true;
}

static bool read_code(struct ledger_line *l)
{
    static const char *const built_in[] = {"TRAPPED", "OUT_OF_FUEL", "OUT_OF_ROOM", "UNDONE"};
    struct ledger_schema *s = l->schema;
    const uint32_t code = l->numbers[0];
    if (!ledger_has_room(l, "codes", s->code_cnt, LEDGER_CODES_MAX) ||
        !ledger_in_range(l, "the number", code, 1, DSDN_RULE_CODES - 1))
        return false;
    for (size_t i = 0; i < sizeof built_in / sizeof *built_in; i++)
        if (!ledger_names_differ(l, l->texts[0], built_in[i])) return false;
    for (const struct dsdn_code_name *other = s->codes; other->name; other++) {
        if (other->code == code) return ledger_refuse(l, "%s has the same number", other->name);
        if (!ledger_names_differ(l, l->texts[0], other->name)) return false;
    }
    s->codes[s->code_cnt++] = (struct dsdn_code_name){(uint16_t)code, l->texts[0], l->texts[1]};
    return true;
}

static bool read_invariant(struct ledger_line *l)
{
    struct ledger_schema *s = l->schema;
    if (!ledger_has_room(l, "invariants", s->invariant_cnt, LEDGER_INVARIANTS_MAX) ||
        !ledger_in_range(l, "the length of the title", (uint32_t)strlen(l->texts[0]), 1, LEDGER_NAME_MAX))
        return false;
    for (const struct dsdn_invariant *other = s->invariants; other->name; other++)
        if (!ledger_names_differ(l, l->texts[0], other->name)) return false;
    s->invariants[s->invariant_cnt++] = (struct dsdn_invariant){.name = l->texts[0], .doc = l->texts[1]};
    return true;
}

static bool read_migration(struct ledger_line *l)
{
    struct ledger_schema *s = l->schema;
    const uint32_t last = s->migration_cnt ? DSDN_RULES_NUMBER(s->migrations[s->migration_cnt - 1].to) : 1;
    if (!ledger_has_room(l, "migrations", s->migration_cnt, LEDGER_MIGRATIONS_MAX) ||
        !ledger_in_range(l, "the number of its rules", l->numbers[0], last, s->rules))
        return false;
    s->migrations[s->migration_cnt++].to = DSDN_RULES(l->numbers[0]);
    return true;
}

static bool read_hook(struct ledger_line *l)
{
    const uint32_t entry = l->numbers[0];
    bool *has = entry == LEDGER_ADMITS ? &l->schema->has_admits : &l->schema->has_genesis;
    if (*has || (entry != LEDGER_ADMITS && entry != LEDGER_GENESIS))
        return ledger_refuse(l, "entry %u is no hook, or is declared twice", entry);
    *has = true;
    return true;
}

static bool read_strict(struct ledger_line *l)
{
    if (l->schema->strict_since) return ledger_refuse(l, "it is declared twice");
    l->schema->strict_since = (uint16_t)l->numbers[0];
    return ledger_in_range(l, "the number of the first strict rules", l->numbers[0], 1, l->schema->rules);
}

/* In the order of their tags, from 1. */
static const struct line_kind {
    const char *name;
    uint32_t number_cnt;
    const char *texts;      /* a letter for each: n a name, p prose */
    const char *belongs_to; /* NULL: to no other line */
    bool (*read)(struct ledger_line *l);
} kinds[] = {
    {"ledger", 2, "n", NULL, read_ledger},
    {"table", 3, "nnp", NULL, ledger_read_table},
    {"column", 3, "np", "table", ledger_read_column},
    {"index", 4, "n", "table", ledger_read_index},
    {"record", 0, "np", NULL, ledger_read_record},
    {"event", 4, "nnnpp", NULL, ledger_read_event},
    {"field", 4, "np", "record or event", ledger_read_field},
    {"version", 2, "", "event", ledger_read_version},
    {"inserts", 3, "p", "event or deadline", ledger_read_inserts},
    {"signed_by", 0, "nn", "event", ledger_read_signed_by},
    {"touch", 1, "np", "event", ledger_read_touch},
    {"deadline", 1, "np", NULL, read_deadline},
    {"code", 1, "np", NULL, read_code},
    {"invariant", 0, "pp", NULL, read_invariant},
    {"migration", 1, "", NULL, read_migration},
    {"hook", 1, "", NULL, read_hook},
    {"books", 2, "p", NULL, ledger_read_books},
    {"balance", 0, "nn", "books", ledger_read_balance},
    {"strict", 1, "", NULL, read_strict},
};

static bool is_name(const char *text, size_t len)
{
    return len && len <= LEDGER_NAME_MAX && (*text < '0' || *text > '9') &&
           strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == len;
}

static bool is_prose(const char *text, size_t len)
{
    unsigned character;
    if (len > PROSE_MAX || !dsdn_utf8_valid((const uint8_t *)text, len)) return false;
    for (size_t i = 0; i < len; i++)
        if (dsdn_acts(text + i, len - i, &character)) return false;
    return true;
}

static bool check_text(struct ledger_line *l, char letter, const char *text, size_t len)
{
    char shown[LEDGER_NAME_MAX + 1];
    if (letter == 'n' ? is_name(text, len) : is_prose(text, len)) return true;
    (void)snprintf(shown, sizeof shown, "%s", text);
    shown[dsdn_shown(shown, strlen(shown))] = 0;
    if (letter == 'n')
        return ledger_refuse(
            l, "the name \"%s\" must be 1 to %d letters, digits or _, and not begin with a digit", shown,
            LEDGER_NAME_MAX);
    return ledger_refuse(l, "the text \"%s\" must be at most %d bytes of UTF-8 without control characters",
                         shown, PROSE_MAX);
}

/* Takes the numbers and texts of a line from *at. */
static bool split(struct ledger_line *l, const struct line_kind *kind, const uint8_t **at, const uint8_t *end)
{
    const size_t numbers_len = kind->number_cnt * sizeof *l->numbers;
    if ((size_t)(end - *at) < numbers_len) return ledger_refuse(l, "it ends within a line");
    memcpy(l->numbers, *at, numbers_len);
    *at += numbers_len;
    for (uint32_t i = 0; kind->texts[i]; i++) {
        const uint8_t *zero = memchr(*at, 0, (size_t)(end - *at));
        if (!zero) return ledger_refuse(l, "it ends within a line");
        l->texts[i] = (const char *)*at;
        if (!check_text(l, kind->texts[i], l->texts[i], (size_t)(zero - *at))) return false;
        if (!i && !kind->belongs_to) l->owner_name = l->texts[0];
        *at = zero + 1;
    }
    return true;
}

static bool end_owner(struct ledger_line *l)
{
    if (l->owner.table) return ledger_end_table(l);
    return !l->owner.fields || ledger_end_fields(l);
}

static bool read_line(struct ledger_line *l, const uint8_t **at, const uint8_t *end)
{
    const uint8_t *start = (*at)++;
    if (!ledger_in_range(l, "the tag of the next line", *start, 1, sizeof kinds / sizeof *kinds))
        return false;
    const struct line_kind *kind = &kinds[*start - 1];
    if ((kind->read == read_ledger) != !l->schema->name)
        return ledger_refuse(l, "the first line, and no other, must be `ledger`");
    if (!kind->belongs_to) {
        if (!end_owner(l)) return false;
        l->owner = (struct ledger_owner){0};
        l->owner_kind = kind->name;
        l->owner_name = "";
    } else if (!strstr(kind->belongs_to, l->owner_kind)) {
        return ledger_refuse(l, "a line `%s` must follow its %s", kind->name, kind->belongs_to);
    }
    return split(l, kind, at, end) && kind->read(l);
}

int ledger_schema_read(struct ledger_schema *schema, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct ledger_line l = {.schema = schema, .error = error, .owner_kind = "its start", .owner_name = ""};
    if (!bytes.len) return dsdn_fail(error, DSDN_E_CATALOGUE, "the module's schema is empty");
    for (const uint8_t *at = bytes.bytes, *end = at + bytes.len; at < end;)
        if (!read_line(&l, &at, end)) return DSDN_E_CATALOGUE;
    return end_owner(&l) ? DSDN_OK : DSDN_E_CATALOGUE;
}
