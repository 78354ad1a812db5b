/* schema_events.c: the lines of records and events. */
#include "products/ledger/module/lines.h"

#include "statemachine/rules.h"

#include <stdio.h>

enum { FAMILY_UPGRADE = 0x0D, FAMILY_LAST = 0x1F, FAMILY_SIZE = 64, ARGUMENT_MAX = 524288, PER_ITEM_MAX = 4 };

#define DEADLINES UINT32_MAX /* in place of a table */

#define KIND(name) (1u << DSDN_K_##name)
#define KEYS       (KIND(id) | KIND(hash) | KIND(addr))
#define SIGNATURES (KIND(sig) | KIND(opt_sig))
#define LISTS      (KIND(set_id) | KIND(list_hash) | KIND(list))

_Static_assert(DSDN_K_list == 25, "the interface has these numbers");
_Static_assert(LEDGER_FIELDS_MAX * sizeof(union ledger_value) <= DSDN_EVENT_STRUCT_MAX,
               "a decoded event fits");

bool ledger_read_record(struct ledger_line *l)
{
    struct ledger_schema *s = l->schema;
    if (!ledger_has_room(l, "records", s->record_cnt, LEDGER_RECORDS_MAX)) return false;
    struct ledger_record *r = &s->records[s->record_cnt++];
    r->desc = (struct dsdn_record_desc){.name = l->texts[0], .doc = l->texts[1]};
    l->owner = (struct ledger_owner){.fields = &r->fields};
    for (const struct ledger_record *other = s->records; other < r; other++)
        if (!ledger_names_differ(l, r->desc.name, other->desc.name)) return false;
    return true;
}

/* dsdn_event_named takes either name. */
static bool events_differ(struct ledger_line *l, const struct dsdn_event_desc *e,
                          const struct dsdn_event_desc *other)
{
    if (e->type == other->type) return ledger_refuse(l, "%s has the same type", other->name);
    return ledger_names_differ(l, e->name, other->name) && ledger_names_differ(l, e->name, other->id) &&
           ledger_names_differ(l, e->id, other->name) && ledger_names_differ(l, e->id, other->id);
}

bool ledger_read_event(struct ledger_line *l)
{
    struct ledger_schema *s = l->schema;
    const uint32_t type = l->numbers[0], family = type >> 8;
    if (!family || family == FAMILY_UPGRADE || family > FAMILY_LAST || (uint8_t)type >= FAMILY_SIZE)
        return ledger_refuse(l, "the type 0x%04X is reserved; use one from 0x1E01 to 0x1E3F", type);
    if (!ledger_not_reserved(l, l->texts[0]) || !ledger_not_reserved(l, l->texts[1]) ||
        !ledger_has_room(l, "events", s->event_cnt, LEDGER_EVENTS_MAX) ||
        !ledger_in_range(l, "the version", l->numbers[1], 1, UINT8_MAX) ||
        !ledger_in_range(l, "the author class", l->numbers[2], DSDN_AUTHOR_AUTHORITY, DSDN_AUTHOR_EITHER) ||
        !ledger_in_range(l, "the number of its first rules", l->numbers[3], 1, s->rules))
        return false;
    struct ledger_event *e = &s->events[s->event_cnt++];
    e->desc = (struct dsdn_event_desc){.type = (uint16_t)type,
                                       .version = (uint8_t)l->numbers[1],
                                       .author = (uint8_t)l->numbers[2],
                                       .since = DSDN_RULES(l->numbers[3]),
                                       .name = l->texts[0],
                                       .id = l->texts[1],
                                       .family = l->texts[2],
                                       .author_doc = l->texts[3],
                                       .doc = l->texts[4],
                                       .rows = e->rows_doc,
                                       .versions = e->versions};
    l->owner = (struct ledger_owner){.event = e, .fields = &e->fields};
    for (uint32_t i = 0; i < DSDN_LEDGER_EVENTS; i++)
        if (!events_differ(l, &e->desc, &dsdn_ledger_catalogue.events->events[i])) return false;
    for (const struct ledger_event *other = s->events; other < e; other++)
        if (!events_differ(l, &e->desc, &other->desc)) return false;
    return true;
}

static bool link_record(struct ledger_line *l, struct dsdn_field *f, uint32_t number)
{
    if (f->kind != DSDN_K_list)
        return !number || ledger_refuse(l, "the field %s has a record, but is no list", f->name);
    if (!l->owner.event) return ledger_refuse(l, "the field %s is a list within a record", f->name);
    if (number >= l->schema->record_cnt)
        return ledger_refuse(l, "the list %s has an unknown record", f->name);
    f->record = &l->schema->records[number].desc;
    return true;
}

bool ledger_read_field(struct ledger_line *l)
{
    struct ledger_fields *fields = l->owner.fields;
    const uint32_t oldest = fields->cnt ? fields->list[fields->cnt - 1].since : 1;
    const uint32_t newest = l->owner.event && fields->cnt ? l->owner.event->desc.version : 1;
    if (!ledger_has_room(l, "fields", fields->cnt, LEDGER_FIELDS_MAX) ||
        !ledger_in_range(l, "the kind of a field", l->numbers[0], 0, DSDN_K_list) ||
        !ledger_in_range(l, "the argument of a field", l->numbers[1], 0, ARGUMENT_MAX) ||
        !ledger_in_range(l, "the first version of a field", l->numbers[2], oldest, newest))
        return false;
    for (const struct dsdn_field *other = fields->list; other->name; other++)
        if (!ledger_names_differ(l, l->texts[0], other->name)) return false;
    struct dsdn_field *f = &fields->list[fields->cnt];
    *f = (struct dsdn_field){.name = l->texts[0],
                             .kind = (enum dsdn_kind)l->numbers[0],
                             .offset = (uint16_t)(fields->cnt * sizeof(union ledger_value)),
                             .since = (uint8_t)l->numbers[2],
                             .max = l->numbers[1],
                             .doc = l->texts[1]};
    fields->cnt++;
    return link_record(l, f, l->numbers[3]);
}

bool ledger_end_fields(struct ledger_line *l)
{
    const struct ledger_fields *fields = l->owner.fields;
    const uint16_t size = (uint16_t)(fields->cnt * sizeof(union ledger_value));
    if (!fields->cnt) return ledger_refuse(l, "it needs a field");
    if (l->owner.event) {
        l->owner.event->desc.struct_size = size;
        return true;
    }
    l->schema->records[l->schema->record_cnt - 1].desc.struct_size = size;
    /* The engine finds the signatures in a list of this record by their offsets. */
    const bool key_and_signature =
        fields->cnt == 2 && fields->list[0].kind == DSDN_K_id && fields->list[1].kind == DSDN_K_sig;
    return key_and_signature || strcmp(l->owner_name, "approval") != 0 ||
           ledger_refuse(l, "a record of this name must be an id and a sig");
}

bool ledger_read_version(struct ledger_line *l)
{
    struct ledger_event *e = l->owner.event;
    const struct dsdn_event_version last =
        e->version_cnt ? e->versions[e->version_cnt - 1] : (struct dsdn_event_version){1, e->desc.since};
    if (!ledger_has_room(l, "versions", e->version_cnt, LEDGER_VERSIONS_MAX) ||
        !ledger_in_range(l, "the next version", l->numbers[0], last.version + 1u, e->desc.version) ||
        !ledger_in_range(l, "the number of a version's first rules", l->numbers[1],
                         DSDN_RULES_NUMBER(last.since), l->schema->rules))
        return false;
    e->versions[e->version_cnt++] =
        (struct dsdn_event_version){(uint8_t)l->numbers[0], DSDN_RULES(l->numbers[1])};
    return true;
}

/* Finds a field of one of these kinds that `version` of the event has. */
static bool find_field(struct ledger_line *l, const char *name, uint32_t kinds, uint8_t version,
                       uint8_t *place)
{
    const struct dsdn_field *list = l->owner.fields->list;
    for (*place = 0; list[*place].name; ++*place) {
        const struct dsdn_field *f = &list[*place];
        if (strcmp(f->name, name) != 0) continue;
        if (!(kinds >> f->kind & 1))
            return ledger_refuse(l, "the field %s has the wrong kind for its use", name);
        return f->since <= version ||
               ledger_refuse(l, "version %u needs the field %s, but lacks it", version, name);
    }
    return ledger_refuse(l, "it has no field \"%.48s\"", name);
}

static bool find_table(struct ledger_line *l, uint32_t number, uint8_t *in_state)
{
    *in_state = (uint8_t)(DSDN_LEDGER_TABLES + number);
    return number < l->schema->table_cnt || ledger_refuse(l, "there is no table %u", number);
}

static bool add_to_deadline(struct ledger_line *l, const struct ledger_insert *insert)
{
    struct dsdn_insert *both = l->owner.deadline->insert;
    const uint32_t cnt = (both[0].table ? 1u : 0u) + (both[1].table ? 1u : 0u); /* table 0 is the head */
    if (!ledger_has_room(l, "`inserts` lines", cnt, 2)) return false;
    both[cnt] = (struct dsdn_insert){insert->table, insert->rows};
    return true;
}

static bool add_to_event(struct ledger_line *l, const struct ledger_insert *insert)
{
    struct ledger_event *e = l->owner.event;
    if (!ledger_has_room(l, "`inserts` lines", e->insert_cnt, LEDGER_INSERTS_MAX)) return false;
    e->inserts[e->insert_cnt++] = *insert;
    e->inserts_per_item |= insert->per_item != 0;
    uint32_t rows = 0, per_item = 0;
    for (uint32_t i = 0; i < e->insert_cnt; i++) {
        if (e->inserts[i].table != insert->table) continue;
        rows += e->inserts[i].rows;
        per_item += e->inserts[i].per_item;
    }
    if (rows > UINT8_MAX || per_item > PER_ITEM_MAX)
        return ledger_refuse(l, "it may insert at most %d rows into one table, and %d for each item",
                             UINT8_MAX, PER_ITEM_MAX);
    const char *table = l->numbers[0] == DEADLINES ? "deadline" : l->schema->tables[l->numbers[0]].desc.name;
    const size_t len = strlen(e->rows_doc);
    (void)snprintf(e->rows_doc + len, sizeof e->rows_doc - len, "may add %u%s%s to `%s`; ", insert->rows,
                   insert->per_item ? " and more for each of " : "", l->texts[0], table);
    return true;
}

bool ledger_read_inserts(struct ledger_line *l)
{
    struct ledger_insert insert = {dsdn_sys_TABLE_deadline, (uint8_t)l->numbers[1], (uint8_t)l->numbers[2],
                                   0};
    const bool has_list = *l->texts[0];
    if (has_list && !l->owner.event) return ledger_refuse(l, "a deadline has no lists");
    if ((l->numbers[0] != DEADLINES && !find_table(l, l->numbers[0], &insert.table)) ||
        !ledger_in_range(l, "the number of inserted rows", l->numbers[1], 0, UINT8_MAX) ||
        !ledger_in_range(l, "the number of rows for each item", l->numbers[2], has_list,
                         has_list ? PER_ITEM_MAX : 0) ||
        (has_list && !find_field(l, l->texts[0], LISTS, UINT8_MAX, &insert.list)))
        return false;
    return l->owner.event ? add_to_event(l, &insert) : add_to_deadline(l, &insert);
}

bool ledger_read_signed_by(struct ledger_line *l)
{
    struct ledger_event *e = l->owner.event;
    if (!ledger_has_room(l, "`signed_by` lines", e->has_signature, 1)) return false;
    e->has_signature = true;
    return find_field(l, l->texts[0], SIGNATURES, UINT8_MAX, &e->signature) &&
           find_field(l, l->texts[1], KEYS, e->fields.list[e->signature].since, &e->signer);
}

bool ledger_read_touch(struct ledger_line *l)
{
    struct ledger_event *e = l->owner.event;
    if (!ledger_has_room(l, "`touch` lines", e->touch_cnt, DSDN_EVENT_KEYS_MAX)) return false;
    struct ledger_touch *touch = &e->touches[e->touch_cnt++];
    touch->pair = *l->texts[1];
    return find_table(l, l->numbers[0], &touch->table) &&
           find_field(l, l->texts[0], KEYS, 1, &touch->first) &&
           (!touch->pair || find_field(l, l->texts[1], KEYS, 1, &touch->second));
}
