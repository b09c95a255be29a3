- hosts: web
  become: true
  gather_facts: false
  tasks:
    - name: Configure the application
      copy: {src: app.conf, dest: /etc/app.conf}
      notify: Restart the application
  handlers:
    - name: Restart the application
      systemd: {name: app, state: restarted}
