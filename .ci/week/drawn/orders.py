"""What the operators of a drawn day set out to do. The draw depends on nothing but the seed."""
import dataclasses
import os
import pathlib
import subprocess
import typing

PEOPLE = 'on-call', 'colleague'
ON_SHOP1 = 'shop', 'blog', 'wiki'
BAD_RELEASES = 'STATUS=500', 'STATUS=404', 'CRASH=0s', 'CRASH=3s'
BAD_CONFIGURATIONS = 'exit 1', 'exec /opt/shop listen 127.0.0.1:8001', 'CRASH=2s exec /opt/shop listen 127.0.0.1:8000'


@dataclasses.dataclass
class Order:
    application: str
    line: str                  # BACKUP stands for the application's latest backup
    flaw: str = ''             # what is wrong with what it brings
    remark: str = ''
    interrupts: tuple = ()     # the applications that it is known to take down for a while
    accepts: tuple = ()        # the warnings that it is bound to get; None is any
    prepare: typing.Callable = lambda: None
    fix_cause: typing.Callable = lambda: None
    person: str = ''
    killed_after: int = 0      # finished steps; 0 is never
    is_repeated: bool = False


def site(verb, *args):
    subprocess.run([pathlib.Path(__file__).parent.parent / 'site', verb, os.environ['SITE'], *args], check=True)


class Draw:
    def __init__(self, dice):
        self.dice = dice
        self.release = 2
        self.schemas = {'blog': 1, 'wiki': 1}
        self.backed_up = []

    def turns(self, count):
        """Yields lists of one order, or of two that run at once."""
        while count > 0:
            is_crowded = count > 1 and self.dice.random() < 0.3
            people = self.dice.sample(PEOPLE, 2 if is_crowded else 1)
            count -= len(people)
            yield [self.order_of(person) for person in people]

    def order_of(self, person):
        weights = {
            self.deploy_blue_green: 4, self.deploy_in_place: 4, self.roll_back: 3, self.back_up: 2, self.restore: 3,
            self.update: 3, self.change: 2, self.maintain: 2, self.reboot: 1,
        }
        order = self.dice.choices(list(weights), weights.values())[0]()
        order.person = person
        order.killed_after = self.dice.randint(1, 8) if self.dice.random() < 0.3 else 0
        order.is_repeated = self.dice.random() < 0.2
        return order

    def sometimes(self, choices):
        return self.dice.choice(choices) if self.dice.random() < 0.35 else ''

    def with_release(self, order, tag):
        """A good release may migrate its data, so that the one before refuses to start."""
        name = order.application
        order.flaw = self.sometimes(BAD_RELEASES)
        settings = [f'RELEASE={self.release}', *order.flaw.split()]
        if name in self.schemas and not order.flaw:
            self.schemas[name] += self.dice.random() < 0.3
            order.remark = f'SCHEMA={self.schemas[name]}'
            settings.append(order.remark)

        order.prepare = lambda: site('publish', f'{name}:{tag}', *settings)
        return order

    def deploy_blue_green(self):
        self.release += 1
        return self.with_release(Order('shop', f'deploy shop {self.release} --swap'), self.release)

    def deploy_in_place(self):
        self.release += 1
        return self.with_release(Order('blog', f'deploy blog {self.release} --swap', interrupts=('blog',)), self.release)

    def update(self):
        self.release += 1
        return self.with_release(Order('wiki', 'projects recreate shop/wiki', interrupts=('wiki',)), 'latest')

    def roll_back(self):
        return self.dice.choice([
            Order('shop', 'rollback shop'),
            Order('blog', 'rollback blog', interrupts=('blog',)),
            Order('wiki', 'projects rollback shop/wiki', interrupts=('wiki',)),
        ])

    def back_up(self):
        name = self.dice.choice(['shop', 'blog'])
        self.backed_up.append(name)
        return Order(name, f'services backup {name}')

    def restore(self):
        if not self.backed_up:
            return self.back_up()
        name = self.dice.choice(self.backed_up)
        return Order(name, f'services restore {name} BACKUP', interrupts=(name,), accepts=('restore/replaces',))

    def change(self):
        self.release += 1
        flaw = self.sometimes(BAD_CONFIGURATIONS)
        text = flaw or f'RELEASE={self.release} exec /opt/shop listen 127.0.0.1:8000'
        return Order('pool', 'apply site', flaw, prepare=lambda: pathlib.Path('ansible/app.conf').write_text(text + '\n'))

    def maintain(self):
        order = Order('pool', "hosts maintain 'web[1-2]' --timeout 2m --command 'test ! -e /etc/apt-is-locked' "
                      "--depool 'rm -f /etc/in-pool' --repool 'touch /etc/in-pool'")
        if host := self.sometimes(['web1', 'web2']):
            order.remark = f'the command fails once on {host}'
            order.prepare = lambda: site('in', host, 'touch', '/etc/apt-is-locked')
            order.fix_cause = lambda: site('in', host, 'rm', '-f', '/etc/apt-is-locked')
        return order

    def reboot(self):
        return Order('shop', 'hosts reboot shop1', interrupts=ON_SHOP1, accepts=None)
