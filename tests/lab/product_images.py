"""Images of WordPress, MariaDB and RabbitMQ, made of Debian's packages, which this machine need not have installed.

    prepare()                           # before the private network is entered
    push(registry, "wordpress", "mariadb")

They have the paths, variables, volumes and stop signals of the well-known public images. Each starts as root, takes
over its volume and drops to a user of its own. The shell and its tools are busybox.
"""
import functools
import gzip
import re
import subprocess

from agent.container.images import Registry
from lab import debian
from lab.images import PATH, entry_point, layer
from lab.web import Json

PACKAGES = ("wordpress", "apache2", "libapache2-mod-php", "php-xml", "mariadb-server", "rabbitmq-server")
FOR_BROWSERS = re.compile(r".*\.(js|map|css|scss|png|gif|jpg|svg|woff2?|ttf|eot|mo)")
Image = tuple[list[bytes], Json]  # layers, and the image's configuration

APACHE_CONF = """ServerName localhost
Listen 80
DefaultRuntimeDir /tmp
PidFile /tmp/apache.pid
ErrorLog /dev/stderr
LoadModule mpm_prefork_module /usr/lib/apache2/modules/mod_mpm_prefork.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
LoadModule php_module /usr/lib/apache2/modules/libphp8.2.so
PHPIniDir /etc
User www-data
Group www-data
StartServers 2
MinSpareServers 1
DocumentRoot /var/www/html
<FilesMatch \\.php$>
    SetHandler application/x-httpd-php
</FilesMatch>
"""
PHP_EXTENSIONS = ("mysqlnd", "mysqli", "xml", "ctype")
WP_CONFIG = """<?php
foreach (['HOST', 'USER', 'PASSWORD', 'NAME'] as $key)
    define("DB_$key", getenv("WORDPRESS_DB_$key"));
define('WP_HOME', 'http://' . $_SERVER['HTTP_HOST']);
define('WP_SITEURL', WP_HOME);
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
"""
START_WORDPRESS = """#!/bin/sh -e
if [ "$1" = apache2 ] && [ ! -e complete ]; then
  cp -R /usr/share/wordpress/. .
  cp /etc/wp-config.php .
  chown -R www-data:www-data .
  touch complete
fi
exec "$@"
"""
START_MARIADB = """
if [ ! -e /var/lib/mysql/complete ]; then
  rm -rf /var/lib/mysql/*
  mariadb-install-db --force --skip-test-db >/dev/null
  echo "FLUSH PRIVILEGES;
    CREATE DATABASE $MARIADB_DATABASE;
    GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER IDENTIFIED BY '${MARIADB_PASSWORD:?}';" | mariadbd --bootstrap
  touch /var/lib/mysql/complete
fi
"""
MY_CNF = """[mariadbd]
datadir=/var/lib/mysql
socket=/tmp/mysqld.sock
skip-name-resolve
innodb-buffer-pool-size=16M
innodb-log-file-size=8M
aria-pagecache-buffer-size=4M
key-buffer-size=1M
"""


@functools.cache
def prepare() -> debian.System:
    return debian.minimal().plus(*PACKAGES)


def _inside(system: debian.System, *words: str, stdin: str = "", check: bool = True) -> bytes:
    return subprocess.run(["chroot", system.root, *words], input=stdin.encode(), capture_output=True,
                          check=check).stdout


def layer_from(system: debian.System, *patterns: str, left_out: re.Pattern[str] = FOR_BROWSERS) -> bytes:
    """Returns a layer with the files at and below the patterns, and with the libraries that they need."""
    found = _inside(system, "sh", "-c", f"find -L {' '.join(patterns)} -type f").decode().splitlines()
    files = {path for path in found if not left_out.fullmatch(path)}
    programs = [path for path in files if path.endswith(".so") or "bin/" in path]
    needed = _inside(system, "ldd", *programs, check=False).decode()  # Some are scripts.
    files.update(re.findall(r"(/\S+) \(0x", needed))
    archive = _inside(system, "tar", "-ch", "--hard-dereference", "--owner=0", "--group=0", "--files-from=-",
                      stdin="\n".join(sorted(files)))
    return gzip.compress(archive, 0, mtime=0)


def _packaged(*patterns: str) -> bytes:
    return layer_from(prepare(), *patterns, "/usr/bin/setpriv")


def _wordpress() -> Image:
    site = "/var/www/html"
    php_ini = "".join(f"extension={name}\n" for name in PHP_EXTENSIONS) + "zend_extension=opcache\ndisplay_errors=0\n"
    texts = {"/entrypoint": START_WORDPRESS, "/etc/apache2/apache2.conf": APACHE_CONF, "/etc/php.ini": php_ini,
             "/etc/wp-config.php": WP_CONFIG}
    return ([_packaged("/usr/sbin/apache2", "/usr/lib/apache2/modules/libphp8.2.so", "/usr/share/wordpress",
                       *(f"/usr/lib/apache2/modules/mod_{name}.so" for name in ("mpm_prefork", "authz_core")),
                       *(f"/usr/lib/php/*/{name}.so" for name in (*PHP_EXTENSIONS, "opcache")),
                       "/usr/share/zoneinfo/UTC", "/usr/share/zoneinfo/zone.tab", "/lib/*/libgcc_s.so.1"),
             layer([], "www-data", texts, [site])],
            {"Env": [PATH], "Entrypoint": ["/entrypoint"], "Cmd": ["apache2", "-DFOREGROUND"], "WorkingDir": site,
             "Volumes": {site: {}}, "StopSignal": "SIGWINCH", "ExposedPorts": {"80/tcp": {}}})


def _mariadb() -> Image:
    data = "/var/lib/mysql"
    texts = {**entry_point("mysql", "mariadbd", data, START_MARIADB), "/etc/mysql/my.cnf": MY_CNF}
    return ([_packaged("/usr/sbin/mariadbd", "/usr/bin/mariadb-install-db", "/usr/bin/my_print_defaults",
                       "/usr/share/mysql/*.sql", "/usr/share/mysql/english", "/usr/share/mysql/charsets"),
             layer([], "mysql", texts, [data])],
            {"Env": [PATH], "Entrypoint": ["/entrypoint"], "Cmd": ["mariadbd"], "Volumes": {data: {}},
             "ExposedPorts": {"3306/tcp": {}}})


def _rabbitmq() -> Image:
    data = "/var/lib/rabbitmq"
    home = _inside(prepare(), "sh", "-c", "echo /usr/lib/rabbitmq/lib/*").decode().strip()
    return ([_packaged("/usr/lib/erlang", "/usr/bin/erl", home),
             layer([], "rabbitmq", entry_point("rabbitmq", "rabbitmq-server", data), [data, "/var/log/rabbitmq"])],
            {"Env": [f"{PATH}:{home}/sbin", f"HOME={data}", "RABBITMQ_LOGS=-", "LANG=C.UTF-8"],
             "Entrypoint": ["/entrypoint"], "Cmd": ["rabbitmq-server"], "Volumes": {data: {}},
             "ExposedPorts": {"4369/tcp": {}, "5672/tcp": {}}})


@functools.cache
def _image(name: str) -> Image:
    return {"wordpress": _wordpress, "mariadb": _mariadb, "rabbitmq": _rabbitmq}[name]()


def push(registry: Registry, *names: str) -> None:
    for name in names:
        layers, config = _image(name)
        registry.push(name, *layers, **config)
