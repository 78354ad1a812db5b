/* each_event.h: goes once through the event list DSDN_EVENTS_DEF (log/declare_events.h has its lines).  Define before
 * what the lines that matter shall become; all others are nothing, and afterwards none is defined.  No include guard. */
#ifndef RECORD
#define RECORD(name, doc)
#endif
#ifndef END_RECORD
#define END_RECORD(name)
#endif
#ifndef FAMILY
#define FAMILY(number, level)
#endif
#ifndef EVENT
#define EVENT(type, version, id, title, family, author, author_doc, since, doc)
#endif
#ifndef FIELD
#define FIELD(kind, name, max, doc)
#endif
#ifndef FIELD_SINCE
#define FIELD_SINCE(since, kind, name, max, doc)
#endif
#ifndef LIST
#define LIST(record, name, max, doc)
#endif
#ifndef TOUCH
#define TOUCH(table, field)
#endif
#ifndef TOUCH2
#define TOUCH2(table, field, other)
#endif
#ifndef INSERTS
#define INSERTS(table, rows)
#endif
#ifndef SIGNED_BY
#define SIGNED_BY(field, signer)
#endif
#ifndef GAS
#define GAS(units)
#endif
#ifndef DUTY
#define DUTY(kind)
#endif
#ifndef VERSION_SINCE
#define VERSION_SINCE(version, protocol)
#endif
#ifndef END_EVENT
#define END_EVENT(id)
#endif
#include "log/lists/include_events.h"
#undef RECORD
#undef END_RECORD
#undef FAMILY
#undef EVENT
#undef FIELD
#undef FIELD_SINCE
#undef LIST
#undef TOUCH
#undef TOUCH2
#undef INSERTS
#undef EACH
#undef SIGNED_BY
#undef GAS
#undef DUTY
#undef VERSION_SINCE
#undef END_EVENT
