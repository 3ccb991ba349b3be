<?php
// SPDX-License-Identifier: ISC
// Written by the recipe. Your own settings belong in local.php.
define('DB_NAME', 'wordpress');
define('DB_USER', 'www-data');
define('DB_PASSWORD', '');
define('DB_HOST', 'localhost');
define('DB_CHARSET', 'utf8mb4');
define('WP_CONTENT_DIR', '/var/lib/wordpress/wp-content');
define('FS_METHOD', 'direct');

// Caddy serves HTTPS, and passes the requests on.
if (($_SERVER['REMOTE_ADDR'] ?? '') === '127.0.0.1' && ($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') {
    $_SERVER['HTTPS'] = 'on';
}

// Without a domain the site has several addresses: NAME.ppn, and one in the office. With one, it is public, and a
// visitor must not choose the address in its links.
(function () {
    $domain = trim(file_get_contents('/etc/wordpress/domain'));
    $host = $_SERVER['HTTP_HOST'] ?? '';
    $is_https = ($_SERVER['HTTPS'] ?? '') === 'on';
    if ($domain !== '' && PHP_SAPI !== 'cli' && !($is_https && $host === $domain)) {
        header("Location: https://$domain" . preg_replace('~^[^/]*~', '', $_SERVER['REQUEST_URI']), true, 302);
        exit;
    }
    $host = preg_match('/^[][a-z0-9.:-]+$/iD', $host) ? $host : 'localhost';
    define('WP_HOME', $domain !== '' ? "https://$domain" : ($is_https ? 'https' : 'http') . "://$host");
    define('WP_SITEURL', WP_HOME);
})();

if (file_exists('/etc/wordpress/local.php')) {
    require '/etc/wordpress/local.php';
}
