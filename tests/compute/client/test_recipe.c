/* What `dsdn deploy` makes of Python and Node.js projects.  tests/e2e/test_deploy_frameworks.sh runs them. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/compute/client/deploy/project.h"
#include "client/tool.h"

#include <fnmatch.h>
#include <unistd.h>

#define FLASK   "from flask import Flask\napp = Flask(__name__)\n"
#define FACTORY "def create_app(config=None):\n    app = Flask(__name__, instance_relative_config=True)\n"
#define FASTAPI "from fastapi import FastAPI\r\napp = FastAPI(\r\n)\r\n"
#define EXPRESS "const app = require('express')()\napp.get('/', home)\napp.listen(3000)\n"
#define PACKAGE(scripts)                                                                                     \
    "package.json", ("{\"dependencies\": {\"express\": \"*\"}, \"scripts\": {" scripts "}}")
#define YAML "dsdn.yaml"
#define DJANGO    "manage.py", "execute_from_command_line(argv)", "wsgi.py", "app = get_wsgi_application()"
#define LFS_POINTER "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a214614ab2935c943f9e0ff69d22eadbb8f32b1258daaa5e2ca24d17e2393\nsize 9\n"
#define GO_MAIN   "package main\nfunc main() {\n"
#define GO_SERVING GO_MAIN "http.ListenAndServe(a, nil)\n"
#define GO_SERVER (GO_SERVING)

/* The pattern matches the type, the added packages, other decisions and the notices, or else the error. */
/* clang-format off */
static const struct {
    const char *pattern, *files[10];
} projects[] = {
    {"service flask gunicorn|*(Flask): python3 -m gunicorn * 'hello:app'", {"hello.py", FLASK}},
    {"service gunicorn|* 'app:site'", {"a.py", FLASK, "app.py", "site: Flask = flask.Flask('x')", "requirements.txt", "Flask==3.0\ngunicorn-extra"}},
    {"service * instance=instance|*'blog:create_app()'", {"blog/__init__.py", FACTORY, "blog/db.py", "sqlite3.connect(\n", "tests/app.py", FLASK}},
    {"service * instance=src/instance|* --pythonpath 'src' 'blog:create_app()'", {"src/blog/__init__.py", FACTORY}},
    {"service * instance=instance|*'run:site'", {"blog/__init__.py", FACTORY, "run.py", "site = create_app('live')"}},
    {"service fastapi python-multipart jinja2 uvicorn|*(FastAPI): python3 -m uvicorn * 'main:app'", {"main.py", FASTAPI}},
    {"service uvicorn|* 75 'app.main:app'", {"app/main.py", FASTAPI, "app/__init__.py", "", "requirements.txt", "fastapi[standard]"}},
    {"service fastapi uvicorn|* --app-dir 'app' 'main:app'", {"app/main.py", FASTAPI, "main.py", "print(1)", "pyproject.toml", ""}},
    {"service * websockets|* 75 'app.main:app'", {"app/main.py", "from .chat import WebSocket\n" FASTAPI}},
    {"service *'api:make_app' --factory", {"api.py", "def make_app():\n  return FastAPI()"}},
    {"service * jinja2 sqlmodel pyjwt email-validator uvicorn|*", {"main.py", "\xef\xbb\xbf" "from sqlmodel import Field\nimport os, jwt, unknown, yamlish\na: EmailStr\n" FASTAPI}},
    {"service uvicorn|*", {"main.py", "import jwt\n" FASTAPI, "requirements.txt", "fastapi"}},
    {"service fastapi?standard?|*", {"main.py", FASTAPI, "requirements.txt", "fastapi", "Procfile", "web: fastapi run"}},
    {"service * uvicorn|*: python3 './main.py'", {"main.py", FASTAPI "uvicorn.run(app)"}},
    {"service *'main:app' --env FLASK_RUN_FROM_CLI=true", {"main.py", FLASK "app.run(debug=True)"}},
    {"service django gunicorn|*'shop.wsgi:application'",
     {"manage.py", "", "shop/__init__.py", "", "shop/wsgi.py", "application = get_wsgi_application()", "shop/settings.py", "BASE / 'db.sqlite3'"}},
    {"service|*(Python): python3 './web.py'", {"web.py", "server.serve_forever()", "util.py", ""}},
    {"service django whitenoise gunicorn prelude=*'manage.py' migrate collectstatic; |*|warning: s.py: it sets DEBUG*", {DJANGO, "s.py", "DEBUG = True\nA = ['django.contrib.staticfiles']"}},
    {"s.py: it sets DEBUG*--force*", {DJANGO, "s.py", "DEBUG = True", YAML, "visibility: public"}},
    {"logo.png is a pointer of Git LFS*--force*", {"main.py", FLASK, "logo.png", LFS_POINTER}},
    {"service * prelude=*'manage.py' collectstatic;  release=python manage.py migrate|*", {DJANGO, "Procfile", "release: uv run --frozen python manage.py migrate"}},
    {"service streamlit|*(Streamlit): python3 -m streamlit run './streamlit_app.py' *", {"streamlit_app.py", "import streamlit as st", "util.py", ""}},
    {"batch|*'./main.py'", {"main.py", "", "dashboard.py", "import streamlit as st"}},
    {"service|*(Gradio): python3 './app.py'", {"app.py", "import gradio", "requirements.txt", "gradio==5"}},

    {"service flask gunicorn release=r workers=* sh -c 'x'; * workers=* sh -c 'y'; *done|a worker of the Procfile: x|*: y|detected*: gunicorn a:app", {"a.py", FLASK, "Procfile", "worker: x\r\n# web: b\r\n  Web :  gunicorn a:app\r\nrelease:r\ncelery: poetry run y"}},
    {"service *gunicorn|warning: the line `web gunicorn a:b` *|warning: the line `reset` *|*'a:app'", {"a.py", FLASK, "Procfile", "web gunicorn a:b\nreset: flask drop-db"}},
    {"service *gunicorn|warning: `rq worker` *|*", {"a.py", FLASK, "Procfile", "worker: rq worker"}},
    {"service * 'rq worker'; *", {"a.py", FLASK, "Procfile", "worker: rq worker", YAML, "outbound: [q.example:6379]"}},
    {"service *gunicorn workers=mine|*", {"a.py", FLASK, "Procfile", "worker: x", YAML, "workers: [mine]"}},
    {"service port=none workers=* 'y'; *|detected a worker (Python): python3 bot.py 1", {"bot.py", "", "Procfile", "worker: python3 bot.py 1\nclock: y"}},
    {"batch*|warning: *stays of type batch*|*runs once: python3 './bot.py'", {"was-batch", "", "bot.py", "", "Procfile", "worker: python3 bot.py 1"}},
    {"service * release=r workers=*", {"was-built", "DSDN_PROCFILE=all", "a.py", FLASK, "Procfile", "release: r\nworker: x"}},
    {"service flask gunicorn|*|warning: the service was deployed without the release*", {"was-built", "A=1", "a.py", FLASK, "Procfile", "release: r\nworker: x"}},
    {"service flask gunicorn release=r|*without the release*", {"was-built", "A=1", "a.py", FLASK, "Procfile", "release: r\nworker: x", YAML, "release: r"}},
    {"service * migrate collectstatic; |*without the release*", {"was-built", "A=1", DJANGO, "Procfile", "release: python manage.py migrate"}},
    {"service|*without the release*", {"was-built", "A=1", "a.py", "", "Procfile", "worker: x", YAML, "type: service"}},
    {"service port=none|detected a worker*", {"bot.py", "", YAML, "type: service\nport: none"}},

    {"service package=./|*(Go): bin/server", {"go.mod", "", "app.go", GO_SERVER, "tool.py", ""}},
    {"service package=./cmd/web/|*", {"go.mod", "", "cmd/a/main.go", GO_MAIN, "cmd/web/main.go", GO_MAIN, "serve/a.go", "s.ListenAndServe()"}},
    {"service|*(Go): bin/shop -v", {"go.mod", "", "app.go", GO_MAIN, "Procfile", "web: bin/shop -v", "package.json", "{}"}},
    {"batch", {"go.mod", "", "app.go", GO_MAIN, "app_test.go", GO_SERVER}},
    {"batch", {"go.mod", "", "app.go", GO_SERVER, YAML, "type: batch"}},
    {"batch*|warning: *stays of type batch*", {"was-batch", "", "go.mod", "", "app.go", GO_SERVER}},
    {"web_app", {"go.mod", "", "app.go", ("import \"net/http/cgi\"\n" GO_SERVING), "public/index.html", ""}},

    {"service needs Dockerfile", {"Dockerfile", "", "app.rb", ""}},
    {"service needs Containerfile", {"Containerfile", "EXPOSE 80", "Cargo.toml", ""}},
    {"service needs ops/web", {"ops/web", "", "Dockerfile", "", "index.html", "", YAML, "dockerfile: ops/web"}},
    {"service flask gunicorn tries Dockerfile", {"Dockerfile", "", "a.py", FLASK}},
    {"service flask gunicorn|detected*", {"Dockerfile", "", "a.py", FLASK, YAML, "dockerfile: none"}},
    {"service flask gunicorn|warning: Dockerfile is not used, because the service was deployed without it*|detected*", {"was-built", "A=1", "Dockerfile", "", "a.py", FLASK}},
    {"service flask gunicorn needs Dockerfile", {"was-built", ("A=1 " RECIPE_DOCKERFILE_MARK), "Dockerfile", "", "a.py", FLASK}},
    {"service flask gunicorn tries Dockerfile", {"was-built", "", "Dockerfile", "COPY . .\nCMD a", "a.py", FLASK}},
    {"service flask gunicorn|*because it copies no files*", {"was-built", "", "Dockerfile", "CMD a", "a.py", FLASK}},
    {"service flask gunicorn|*because it names neither*", {"was-built", "", "Dockerfile", "COPY . .", "a.py", FLASK}},
    {"service flask|*because dsdn.yaml has a command*", {"was-built", "", "Dockerfile", "COPY . .\nCMD a", "a.py", FLASK, YAML, "command: flask run"}},
    {"static|warning: Dockerfile has no effect*", {"Dockerfile", "EXPOSE 80", "index.html", ""}},
    {"static", {"Dockerfile", "EXPOSE 80", "index.html", "", YAML, "type: static"}},
    {"batch|warning: Dockerfile has no effect*|detected*", {"Dockerfile", "CMD python a.py", "a.py", ""}},
    {"*names the Dockerfile absent*", {YAML, "dockerfile: absent"}},
    {"*only one of*", {"Dockerfile", "", YAML, "dockerfile: Dockerfile\nimage: oci:a"}},

    {"service|*(Express): node './app.js'", {"app.js", EXPRESS, PACKAGE(), "tool.py", ""}},
    {"service|*: node ./bin/www", {"bin/www", "s.listen(p)", "routes/a.js", "express.Router()", "public/index.html", "", PACKAGE("\"start\": \"node ./bin/www\"")}},
    {"service|*(Node.js): node './server.mjs'", {"server.mjs", "createServer(f).listen(80)"}},
    {"service|*: node app.js", {"app.js", EXPRESS, "Procfile", "web: npm start", PACKAGE("\"start\": \"npm run dev\", \"dev\": \"nodemon app.js\"")}},
    {"service|*: npm start", {"a.js", EXPRESS, PACKAGE("\"prestart\": \"node migrate\", \"start\": \"node a.js\"")}},
    {"service|*: npm start", {"a.js", EXPRESS, PACKAGE("\"start\": \"node a.js $npm_package_config_port\"")}},
    {"service|*: node a.js", {"a.js", EXPRESS, PACKAGE("\"prestart\": \"npm run build\", \"start\": \"node a.js\"")}},
    {"service|*: node dist/a.js", {"src/a.ts", EXPRESS, PACKAGE("\"build\": \"tsc\", \"start\": \"node dist/a.js\"")}},
    {"service|*", {"app.js", EXPRESS, PACKAGE(), YAML, "type: web_app"}},
    {"*run `npm install --save-prod express`", {"app.js", EXPRESS}},

    {"static|warning: only the pages*", {"index.html", "", "app.js", EXPRESS, PACKAGE()}},
    {"static|warning: only the pages*", {"index.html", "", "serve.py", "server.serve_forever()"}},
    {"static|warning: only the pages*", {"index.html", "", "app.js", (EXPRESS "app.post('/a', f)"), PACKAGE("\"build\": \"vite build\"")}},
    {"static", {"index.html", "", "make.py", "", "requirements.txt", ""}},
    {"static", {"package.json", "{\"scripts\": {\"build\": \"ng build\", \"start\": \"ng serve\"}}"}},
    {"static", {"index.html", "", "app.js", (EXPRESS "app.post('/a', f)"), PACKAGE(), YAML, "type: static"}},
    {"service|*", {"index.html", "", "app.js", EXPRESS, PACKAGE(), YAML, "type: service"}},
    {"static|warning*", {"was-site", "", "index.html", "", "app.js", (EXPRESS "app.post('/a', f)"), PACKAGE()}},
    {"service|detected*", {"was-service", "", "index.html", "", "app.js", EXPRESS, PACKAGE()}},
    {"service release=r|*", {"was-service", "", "app.js", EXPRESS, PACKAGE("\"build\": \"x\""), "Procfile", "release: r"}},
    {"service|*", {"was-service", "", "a.py", ""}},
    {"service *", {"was-site", "", "a.py", FLASK}},
    {"batch|*", {"was-site", "", "a.py", ""}},
    {"service|*: node a.js", {"a.js", "", "package.json", "{\"scripts\": {\"start\": \"node a.js\"}}"}},
    {"web_app", {"public/index.html", "", "main.c", "", "app.py", FLASK}},
    {"batch", {"main.c", "", "train.py", ""}},
    {"*its folder _build/html has pages*", {"conf.py", "", "_build/html/index.html", ""}},

    {"batch|*runs once: python3 './sum.py'", {"sum.py", "# app = Flask(__name__)", "setup.py", "", "env/pyvenv.cfg", "", "env/bin/a.py", FLASK}},
    {"batch|*'./b.py'", {"a.py", "", "b.py", "if __name__ == '__main__':"}},
    {"batch|*: python3 a.py 7", {"a.py", "", YAML, "type: batch\ncommand: python3 a.py 7"}},
    {"it is not clear how to start*", {"a.py", "", "b.py", ""}},
    {"it is not clear how to start*", {"a'; b.py", FLASK, "requirements.txt", ""}},
    {"`port` in dsdn.yaml does not apply*", {"a.py", "", YAML, "port: 80"}},
    {"`memory` in dsdn.yaml does not apply*", {"index.html", "", YAML, "memory: 1G"}},
    {"service", {YAML, "image: oci:folder", "main.c", ""}},
    {"service", {YAML, "type: ai\nmodel: a/b"}},
    {"*name a container image*", {YAML, "type: service", "Cargo.toml", ""}},
};
/* clang-format on */

static struct dsdn_error error;

static void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)level;
    dsdn_text_format(self, "|%s", text);
}

static void write_files(const char *folder, const char *const *files)
{
    for (; *files; files += 2) {
        char path[AGENT_PATH_LEN];
        assert_int_equal(client_path(folder, files[0], path, &error), 0);
        for (char *slash = path + strlen(folder); (slash = strchr(slash + 1, '/')); *slash = '/') {
            *slash = 0;
            (void)mkdir(path, 0700);
        }
        FILE *file = fopen(path, "w");
        assert_true(file && fputs(files[1], file) >= 0 && fclose(file) == 0);
    }
}

static void add_decisions(const struct project *p, struct dsdn_text *got)
{
    static const enum setting keys[] = {SETTING_PORT, SETTING_RELEASE, SETTING_WORKERS};
    if (*p->recipe.prelude) dsdn_text_format(got, " prelude=%s", p->recipe.prelude);
    if (*p->recipe.package) dsdn_text_format(got, " package=%s", p->recipe.package);
    if (p->dockerfile)
        dsdn_text_format(got, " %s %s", p->needs_dockerfile ? "needs" : "tries", p->dockerfile);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        for (size_t j = 0; j < p->settings.words[keys[i]].cnt; j++)
            dsdn_text_format(got, " %s=%s", setting_name(keys[i]), p->settings.words[keys[i]].items[j]);
}

static void detection(void **state)
{
    static struct dsdn client;
    struct dsdn_text notices, got;
    (void)state;
    client.options = (struct dsdn_options){.notice = on_notice, .self = &notices};
    for (size_t i = 0; i < sizeof projects / sizeof *projects; i++) {
        char folder[AGENT_PATH_LEN];
        struct project p;
        dsdn_text_init(&notices, 4096, 0);
        dsdn_text_init(&got, 4096, 0);
        assert_int_equal(scratch_make(folder, &error), 0);
        write_files(folder, projects[i].files);
        int rc = project_open(&p, &client, folder, &error);
        if (p.is_ambiguous && sources_find(&p.sources, "was-site"))
            rc = recipe_keep_type(&p, INTENT_STATIC, &error);
        if (p.is_ambiguous && sources_find(&p.sources, "was-service"))
            rc = recipe_keep_type(&p, INTENT_SERVICE, &error);
        if (p.is_ambiguous && sources_find(&p.sources, "was-batch"))
            rc = recipe_keep_type(&p, INTENT_BATCH, &error);
        if (!rc) recipe_describe(&p);
        if (!rc && p.intent.type == INTENT_SERVICE) rc = recipe_check_sources(&p, &error);
        if (strcmp(projects[i].files[0], "was-built") == 0)
            recipe_keep_build(
                &p, (struct dsdn_view){(const uint8_t *)projects[i].files[1], strlen(projects[i].files[1])});
        dsdn_text_format(&got, "%s", rc ? error.message : intent_value_name(INTENT_TYPE, p.intent.type));
        for (size_t j = 0; j < p.recipe.packages.cnt; j++)
            dsdn_text_format(&got, " %s", p.recipe.packages.items[j]);
        if (!rc && p.intent.type == INTENT_SERVICE) add_decisions(&p, &got);
        if (*p.recipe.instance) dsdn_text_format(&got, " instance=%s", p.recipe.instance);
        dsdn_text_format(&got, "%s", notices.len ? notices.bytes : "");
        project_close(&p);
        scratch_remove(folder);
        if (fnmatch(projects[i].pattern, got.bytes, 0) != 0)
            fail_msg("%zu: \"%s\" is not \"%s\"", i, got.bytes, projects[i].pattern);
        dsdn_text_free(&notices);
        dsdn_text_free(&got);
    }
}

static int parse(const char *text, struct settings *s)
{
    *s = (struct settings){0};
    return intent_parse_settings((const uint8_t *)text, strlen(text), &(struct intent){0}, s, &error);
}

static void settings(void **state)
{
    struct settings s;
    (void)state;
    assert_int_equal(
        parse(
            "command: [node, 'a b', '']\nmemory: 1.5 GiB\nenv:\n  A: 1\n  B:\noutbound:\n- a.example\n- b.example:8443\nmax_price: 0.05\nsave_seconds: 5",
            &s),
        0);
    assert_true(s.command_is_list && s.words[SETTING_COMMAND].cnt == 3 && s.words[SETTING_OUTBOUND].cnt == 2);
    assert_true(s.numbers[SETTING_MEMORY] == 1536 && s.numbers[SETTING_MAX_PRICE] == 5000000 &&
                s.numbers[SETTING_SAVE_S] == 5);
    assert_string_equal(s.words[SETTING_ENV].items[0], "A=1");
    assert_string_equal(s.words[SETTING_ENV].items[1], "B=");
    settings_free(&s);
}

static void wrong_settings(void **state)
{
    static const char *const cases[][2] = {{"\nmemory: 31", "line 2: memory must be"},
                                           {"memory: 512 kB", "memory must"},
                                           {"memory: nan", "memory must"},
                                           {"memroy: 1G", "did you mean memory?"},
                                           {"port: 1\nport: 2", "set twice"},
                                           {"port: 65536", "port must"},
                                           {"port: [80]", "port must"},
                                           {"command:", "command must"},
                                           {"command: [[a]]", "command must"},
                                           {"command: \"a\\0b\"", "command must"},
                                           {"env: {A-B: 1}", "env must"},
                                           {"env: {A: {B: 1}}", "env must"},
                                           {"outbound: https://a.example/", "outbound must"},
                                           {"health: \"/\\r\\nA:1\"", "health must"},
                                           {"image: nginx", "docker://NAME"},
                                           {"workers: 4", "not their number"},
                                           {"schedule: 0 0 3 * * * clean", "more than five"},
                                           {"schedule: 0 0 3 * * MON-FRI clean", "more than five"},
                                           {"schedule: 0 3 * * * 2027 clean", "more than five"},
                                           {"schedule: 0 3 * * * root clean", "names a user"},
                                           {"schedule:\n- */5 * * * * clean", "quotes"},
                                           {"schedule:\n- @daily clean", "quotes"},
                                           {"replicas: 2", "schedule, dockerfile"},
                                           {"probe_seconds: 4", "from 5"}};
    struct settings s;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        if (parse(cases[i][0], &s) != DSDN_E_USAGE || !strstr(error.message, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], error.message);
        settings_free(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(detection), cmocka_unit_test(settings),
                                       cmocka_unit_test(wrong_settings)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
