file { '/srv/hello':
  content => "hi\n",
}
-> file { '/etc/systemd/system/hello.service':
  content => "[Service]\nExecStart=/bin/busybox httpd -f -h /srv\n[Install]\nWantedBy=multi-user.target\n",
}
~> service { 'hello':
  ensure => running,
  enable => true,
}
